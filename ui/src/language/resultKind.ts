// The kind of a query's result, by its keywords. It chooses the view and the endpoint, so it must be known before the first request,
// and also for an invalid query, whose error that endpoint reports.

import { tokenize } from './tokens'

/** Whether a stage begins with such a keyword. A label of the same name is followed by an operator. */
const hasStage = (text: string, isKeyword: (word: string) => boolean) =>
  tokenize(text).some(
    (token, at, all) =>
      all[at - 1]?.text === '|' &&
      isKeyword(token.text.toLowerCase()) &&
      all[at + 1] &&
      all[at + 1]?.type !== 'operator',
  )

export const isMetricQuery = (text: string): boolean => {
  const first = tokenize(text)[0]
  return first !== undefined && first.text !== '{' && /[({]/.test(text)
}

export const isTableQuery = (text: string): boolean => hasStage(text, (word) => word === 'stats')

/** Whether the query drops repeated lines, which a count of its lines would include. */
export const isDistinct = (text: string): boolean => hasStage(text, (word) => word === 'distinct')

/** Whether the lines come as one result instead of pages in the order of time. */
export const isSorted = (text: string): boolean => hasStage(text, (word) => word === 'sort' || word === 'distinct')

/** Whether the text is a TraceQL metrics query, such as `{ status = error } | rate()`. */
export const isSpanMetric = (text: string): boolean =>
  hasStage(text, (word) => word === 'rate' || word.endsWith('_over_time'))
