// Turns the query of a page into one whose values a rule can compare with a threshold.

import type { Language } from './complete'
import { countQuery, parseLogQuery, STATS_STAGE } from './logql'
import { withIntervals } from './promql'
import { tokenize } from './tokens'

/** Time over which a new rule counts or averages. */
const WINDOW_S = 300

const SPAN_FUNCTION = /^(rate|\w+_over_time)$/

/** Whether the text is a TraceQL metrics query, such as `{ status = error } | rate()`. */
export const isSpanMetric = (text: string): boolean =>
  tokenize(text).some(
    (token, at, all) => token.text === '|' && SPAN_FUNCTION.test(all[at + 1]?.text ?? '') && all[at + 2]?.text === '(',
  )

/** A rule has no time range, so `$__rate_interval` and its like become a fixed window. */
export const withFixedWindow = (text: string): string =>
  withIntervals(text.replace(/\[\$\{?__(rate_interval|interval|auto|range)\}?\]/g, '[5m]'), WINDOW_S, WINDOW_S)

/** A search becomes the number of its log lines or spans in five minutes. So does a table, for each of its groups. */
export function alertQuery(query: string, language: Language): string {
  // A comment at the end would swallow whatever is appended.
  const plain = query.slice(0, tokenize(query).at(-1)?.to)
  // The windows of PromQL depend on the samples, and are fixed when the rule is saved.
  const text = language === 'promql' ? plain : withFixedWindow(plain)
  if (language === 'traceql') {
    // A count has the step of a chart as its window, and a rule has no step.
    if (/\|\s*count_over_time\(\)(\s*by\s*\([^)]*\))?$/.test(text)) return `sum_over_time(traceql(${text})[5m:1m])`
    if (isSpanMetric(text)) return `traceql(${text})`
    // Hints such as `with (most_recent=true)` only steer a search, and no stage may follow them.
    const hints = tokenize(text).find((token, at, all) => token.text === 'with' && all[at + 1]?.text === '(')
    const search = text.slice(0, hints?.from).trimEnd()
    return `sum_over_time(traceql(${search} | count_over_time())[5m:1m])`
  }
  const stages = language === 'logql' ? parseLogQuery(text)?.stages : undefined
  // A comparison with `bool` always has a value, so the rule would always fire.
  if (!stages) return text.replace(/([<>=])\s*bool\s+(?=[-+\d.e]+$)/i, '$1 ')
  const end = stages.find((stage) => STATS_STAGE.test(stage.text) || /^\|\s*limit\s+\d/i.test(stage.text))
  const [, by = ''] = /\bby\b\s*\(?([\w\s,]+)\)?$/i.exec(end?.text ?? '') ?? []
  const count = countQuery(text.slice(0, end?.from).trimEnd(), WINDOW_S * 1000, [by.trim()])
  return count.replace(/^sum by \(\) /, 'sum').replace(/\[\d+ms\]\)\)$/, '[5m]))')
}
