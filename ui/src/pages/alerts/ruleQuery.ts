// Between the expression of a rule and the query that the builder shows.

import { alertQuery, withFixedWindow } from '../../language/alertQuery'
import { readQuery } from '../../language/builder/text'
import type { Language } from '../../language/joins'
import { conditionOf, isOverLogs } from './rule'

export type RuleValues = ReturnType<typeof alertQuery>

const OR_ZERO = /^\(([^]*) or on \(\) vector\(0\)\)$/
const OVER_SPANS = /^(?:sum_over_time\()?traceql\(([^]*?)\)(?:\[5m:1m\]\))?$/

/** The values that a rule compares with its threshold, for a query of the builder. */
export function ruleValues(text: string, language: Language): RuleValues {
  // The window of a rate stays automatic until the rule is saved.
  if (language === 'promql') return { query: text }
  if (language === 'traceql') return alertQuery(text, language)
  const query = withFixedWindow(text)
  const model = readQuery(query, language)
  return model?.aggregation === 'count' && model.window === '5m' ? { query, counts: 'log lines' } : { query }
}

/** The query within an expression: without the threshold, and without what `ruleValues` puts around it. */
export function builderQuery(expression: string, prefersPromql: boolean): { text: string; language: Language } {
  const compared = conditionOf(expression).query.trim()
  const counted = OR_ZERO.exec(compared)?.[1] ?? compared
  const spans = OVER_SPANS.exec(counted)?.[1]
  const language = spans ? 'traceql' : isOverLogs(counted, prefersPromql) ? 'logql' : 'promql'
  const text = spans ?? counted
  const values = ruleValues(text, language)
  // The builder must be able to put back all that was taken off. Otherwise it gets the whole, which it cannot read.
  const isRestorable = (!spans || values.query === counted) && (counted === compared || values.counts !== undefined)
  return { text: isRestorable ? text : compared, language }
}

/** `Number of error logs` becomes `NumberOfErrorLogs`. */
export const ruleName = (title: string): string =>
  (title.match(/[a-z\d]+/gi) ?? [])
    .map((word) => word.charAt(0).toUpperCase() + word.slice(1))
    .join('')
    .replace(/^\d+/, '')
