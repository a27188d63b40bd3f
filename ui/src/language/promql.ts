// Edits of PromQL queries by clicks, and queries that suit a metric.

import { emptyModel, type Aggregation } from './builder/model'
import { writePromql } from './builder/promql'
import { closingAt, splitAt, tokenize } from './tokens'

export type MetricKind = 'counter' | 'gauge' | 'histogram' | 'summary' | 'unknown'

/** Kind by metadata, otherwise by the customary endings of names. */
export function metricKind(name: string, type: string | undefined): MetricKind {
  if (/_bucket$/.test(name)) return 'histogram'
  if (type === 'counter' || type === 'gauge' || type === 'summary') return type
  if (type === 'histogram') return /_(sum|count)$/.test(name) ? 'counter' : 'histogram'
  if (/_(total|count|sum)$/.test(name)) return 'counter'
  return 'unknown'
}

export const fittingAggregation = (kind: MetricKind): Aggregation =>
  kind === 'counter' ? 'rate' : kind === 'histogram' ? 'p95' : 'none'

/** A query that says something about a metric of this kind. */
export const queryFor = (metric: string, kind: MetricKind): string =>
  writePromql({ ...emptyModel('promql'), metric, aggregation: fittingAggregation(kind) })

const MERGING = new Set(['sum', 'avg', 'min', 'max', 'count', 'group', 'stddev', 'stdvar'])

/** Adds a label to the grouping of each aggregation, so that both sides of a ratio have it. If all have it, it is taken away. */
export function withGrouping(text: string, label: string): string {
  const tokens = tokenize(text)
  const groupings = tokens.flatMap(({ text: name, to }, at) => {
    const next = tokens[at + 1]?.text
    if (!MERGING.has(name) || (next !== '(' && next !== 'by')) return []
    const by = next === 'by' ? at + 1 : closingAt(tokens, at + 1) + 1
    if (tokens[by]?.text === 'without') return []
    if (tokens[by]?.text !== 'by') return [{ from: to, to: tokens[at + 1]?.from, names: [], gap: ' ' }]
    const close = tokens[closingAt(tokens, by + 1)]
    const names = splitAt(text.slice(tokens[by + 1]?.to, close?.from), ',')
    return [{ from: tokens[by - 1]?.to ?? 0, to: close?.to, names, gap: '' }]
  })
  if (groupings.length === 0) return `sum by (${label}) (${text})`
  const removes = groupings.every(({ names }) => names.some((name) => name === label))
  return groupings
    .sort((a, b) => b.from - a.from)
    .reduce((rest, { from, to = text.length, names, gap }) => {
      const next = removes ? names.filter((name) => name !== label) : [...new Set([...names, label])]
      return rest.slice(0, from) + (next.length > 0 ? ` by (${next.join(', ')})` : '') + gap + rest.slice(to)
    }, text)
}

const GROUPINGS = new Set(['by', 'without', 'on', 'ignoring', 'group_left', 'group_right'])
const OTHER_WORDS = new Set(['and', 'or', 'unless', 'offset', 'bool', 'start', 'end', 'inf', 'nan'])

/** Adds a matcher to every selector of the query. */
export function withMatcher(text: string, matcher: string): string {
  const tokens = tokenize(text)
  let closing = ''
  let result = ''
  let copied = 0
  const insert = (at: number, added: string) => {
    result += text.slice(copied, at) + added
    copied = at
  }
  tokens.forEach((token, at) => {
    const [before, next] = [tokens[at - 1]?.text ?? '', tokens[at + 1]?.text ?? '']
    if (closing) {
      if (token.text === closing) closing = ''
    } else if (token.text === '{') {
      closing = '}'
      insert(token.to, next === '}' ? matcher : `${matcher}, `)
    } else if (token.text === '[') {
      closing = ']'
    } else if (token.text === '(' && GROUPINGS.has(before)) {
      closing = ')'
    } else if (token.type === 'word' && !GROUPINGS.has(token.text) && !OTHER_WORDS.has(token.text.toLowerCase())) {
      const isFunction = next.startsWith('(') || GROUPINGS.has(next)
      if (!isFunction && next !== '{') insert(token.to, `{${matcher}}`)
    }
  })
  return result + text.slice(copied)
}

/** The first selector of a query; empty if it has none. */
export function firstSelector(text: string): string {
  const mark = '__first__=""'
  const tokens = tokenize(withMatcher(withIntervals(text, 1, 1), mark))
  const open = tokens.findIndex((token) => token.text === '__first__') - 1
  if (open < 0) return ''
  const close = tokens.findIndex((token, at) => at > open && token.text === '}')
  const before = tokens[open - 1]
  const name = before?.type === 'word' && !OTHER_WORDS.has(before.text) ? before.text : ''
  const matchers = tokens.slice(open + 5, close).map((token) => (token.text === ',' ? ', ' : token.text))
  return matchers.length > 0 ? `${name}{${matchers.join('')}}` : name
}

/** The name before the first selector; empty if there is none. */
export const firstMetric = (text: string): string => firstSelector(text).split('{')[0] ?? ''

const LOG_PARSER = /^(json|logfmt|pattern|regexp|unpack)$/

/**
 * Filters every log query within a text by these matchers. They follow the last parser, where they see both the labels of the stream
 * and the parsed ones. Without a parser they go into the selector.
 */
export function withLogFilters(text: string, matchers: string[]): string {
  const tokens = tokenize(text)
  const endOf = (from: number, pattern: RegExp) => {
    const found = tokens.findIndex((token, at) => at > from && pattern.test(token.text))
    return found < 0 ? tokens.length : found
  }
  return tokens.reduceRight((result, token, open) => {
    if (token.text !== '{' || tokens[open - 1]?.text === '$') return result
    const [next, isEmpty] = [endOf(open, /^\{$/), tokens[open + 1]?.text === '}']
    const parser = tokens.findLastIndex(
      (one, at) => at > open && at < next && tokens[at - 1]?.text === '|' && LOG_PARSER.test(one.text),
    )
    if (parser < 0 || isEmpty)
      return result.slice(0, token.to) + matchers.join(', ') + (isEmpty ? '' : ', ') + result.slice(token.to)
    const end = tokens[endOf(parser, /^[|![)]/) - 1]?.to
    return `${result.slice(0, end)} | ${matchers.join(' | ')}${result.slice(end)}`
  }, text)
}

/** The shortest step of a chart of metrics that is assumed to show anything new, as in Grafana. */
export const SCRAPE_S = 15

/** Fills in `$__range` and its like. */
export const withRange = (text: string, rangeS: number): string =>
  text
    .replace(/\$(__range_ms\b|\{__range_ms\})/g, String(Math.round(rangeS * 1000)))
    .replace(/\$(__range_s\b|\{__range_s\})/g, String(Math.round(rangeS)))
    .replace(/\$(__range\b|\{__range\})/g, `${Math.max(1, Math.round(rangeS))}s`)

/**
 * Fills in all variables of time by the step alone, for LogQL, TraceQL and titles. Do not use it for PromQL that is evaluated: the calls
 * in `api/prometheus` let the server choose windows that suit the samples.
 */
export const withIntervals = (text: string, stepS: number, rangeS: number): string =>
  withRange(text, rangeS)
    .replace(/\$(__rate_interval\b|\{__rate_interval\})/g, `${Math.max(stepS + SCRAPE_S, 4 * SCRAPE_S)}s`)
    .replace(/\$(__interval_ms\b|\{__interval_ms\})/g, String(stepS * 1000))
    .replace(/\$(__interval\b|\{__interval\}|__auto\b)/g, `${stepS}s`)

/** Most evaluations within one step of a chart of peaks. */
const PEAK_POINTS_MAX = 40

/** Seconds between the evaluations from which `peakQuery` takes the highest. */
export const peakResolutionS = (stepS: number): number => Math.max(SCRAPE_S, Math.ceil(stepS / PEAK_POINTS_MAX))

/** Makes a query give the extreme value within each step. Its windows must suit the resolution: longer ones flatten peaks. */
export function peakQuery(text: string, stepS: number, kind = 'max', resolutionS = peakResolutionS(stepS)): string {
  // The line break ends a comment.
  return `${kind}_over_time((${text}\n)[${stepS}s:${resolutionS}s])`
}

/** Unit of a query's values, as far as names of metrics tell it. */
export function unitOf(text: string): string | undefined {
  const words = new Set(tokenize(text).map((token) => token.text))
  if (words.has('/')) return undefined
  const metric = firstMetric(text)
  const isRate = ['rate', 'irate', 'deriv'].some((name) => words.has(name)) && !words.has('histogram_quantile')
  const plain = metric.replace(/_(total|bucket|sum|count)$/, '')
  if (/_count$/.test(metric) || (isRate && /_bucket$/.test(metric))) return isRate ? 'reqps' : undefined
  if (/_seconds$/.test(plain)) return isRate ? undefined : 's'
  if (/_milliseconds$/.test(plain)) return isRate ? undefined : 'ms'
  if (/_bytes$/.test(plain)) return isRate ? 'Bps' : 'bytes'
  if (/_ratio$/.test(plain)) return 'percentunit'
  if (/_celsius$/.test(plain)) return 'celsius'
  return undefined
}

/** Metrics that stores, agents and runtimes make about themselves. */
const ABOUT_ITSELF = /^(ALERTS|cortex|go|loki|process|prometheus|promhttp|scrape|tempo|trefoil|up$)/

/** Names in the order of lists: those of the user's own programs come first. */
export function byInterest(names: string[]): string[] {
  const rank = (name: string) => (ABOUT_ITSELF.test(name) ? 2 : name.startsWith('traces_') ? 1 : 0)
  return names.toSorted((a, b) => rank(a) - rank(b) || (a < b ? -1 : 1))
}
