// Calls of the metrics API.

import type { PromNode } from '../language/explainPromql'
import { withRange } from '../language/promql'
import type { TimeRange } from '../state/time'
import { addWarnings } from './answerNotes'
import { getJson, type Params, type RequestOptions } from './client'
import { frameOf, numberOf, type Frame, type Histogram, type Labels, type MatrixEntry } from './series'

const API = 'prometheus/api/v1/'
/** `$__range` in a rule, which has no time range. */
const RULE_RANGE_S = 300
/** The server rejects queries with more than 11,000 points. */
export const POINTS_MAX = 10_000

interface Answer<T> {
  data: T
  warnings?: string[]
  infos?: string[]
}

const rangeParams = ({ startMs, endMs }: TimeRange) => ({ start: startMs / 1000, end: endMs / 1000 })

/** The windows that the server has chosen for the variables of a query. */
export interface Windows {
  /** The query without variables. */
  query: string
  /** `$__interval`: the step, or a multiple of it that holds enough samples. */
  intervalSeconds: number
  rateIntervalSeconds: number
}

export interface MetricOptions extends RequestOptions {
  /** Sample interval that the windows are at least made for. */
  scrapeS?: number | undefined
  /** Called with the windows of a query that has variables. */
  onwindows?: (windows: Windows) => void
}

/** Sends a query. `$__rate_interval` and `$__interval` stay in it: the server knows how far apart the selected samples are. */
async function evaluate<T>(
  path: string,
  params: Params,
  { scrapeS, onwindows, ...options }: MetricOptions,
): Promise<T> {
  const all = { ...params, scrape_interval: scrapeS || undefined }
  const answer = await getJson<Answer<T & { windows?: Windows | null }>>(API + path, all, options)
  const { data, warnings = [], infos = [] } = answer
  addWarnings(options.signal, [...warnings, ...infos])
  if (data.windows) onwindows?.(data.windows)
  return data
}

/** Times are multiples of the step, so that repeated queries agree. */
function stepParams(query: string, range: TimeRange, stepS: number) {
  const { start, end } = rangeParams(range)
  return {
    query: withRange(query, end - start),
    start: Math.min(end, Math.ceil(start / stepS) * stepS),
    end,
    step: stepS,
  }
}

/**
 * The query with fixed windows that suit its samples, for whatever cannot take variables. With `stepS` they are those of a chart over
 * `range`. Without it they are those of a rule at the end of `range`: five minutes, or longer if the samples need it.
 */
export async function expandRateInterval(
  query: string,
  range: TimeRange,
  stepS?: number,
  signal?: AbortSignal,
): Promise<string> {
  if (!/\$\{?__/.test(query)) return query
  const { startMs, endMs } = range
  // The server limits the points of a query even if it evaluates none.
  const end = { startMs: Math.max(startMs, endMs - POINTS_MAX * (stepS ?? 0) * 1000), endMs }
  const [path, params] = stepS
    ? ['query_range', stepParams(withRange(query, (endMs - startMs) / 1000), end, stepS)]
    : ['query', { query: withRange(query, RULE_RANGE_S), time: range.endMs / 1000 }]
  const { windows } = await evaluate<{ windows: Windows | null }>(path, { ...params, dry_run: 'true' }, { signal })
  return (windows?.query ?? params.query).replaceAll(`[${RULE_RANGE_S}s]`, '[5m]')
}

/** Points of a query from exactly the start of a range. */
export async function fetchSteps(
  query: string,
  range: TimeRange,
  stepS: number,
  options: MetricOptions = {},
): Promise<MatrixEntry[]> {
  const params = { query, ...rangeParams(range), step: stepS }
  return (await evaluate<{ result: MatrixEntry[] }>('query_range', params, options)).result
}

/** Points of a query at the multiples of the step, for those who need equal distances. Charts use `fetchOnGrid`. */
export async function fetchMatrix(
  query: string,
  range: TimeRange,
  stepS: number,
  options: RequestOptions = {},
): Promise<MatrixEntry[]> {
  return (await evaluate<{ result: MatrixEntry[] }>('query_range', stepParams(query, range, stepS), options)).result
}

/** The same points on one axis. */
export async function fetchSeries(
  query: string,
  range: TimeRange,
  stepS: number,
  options: RequestOptions = {},
): Promise<Frame> {
  return frameOf(await fetchMatrix(query, range, stepS, options), range, stepS)
}

export interface InstantValue {
  labels: Labels
  value: number
  /** Native histogram of the series, whose `value` is then NaN. */
  histogram?: Histogram
}

/** Values at one time. Without `stepS`, windows that are variables have at least five minutes. */
export async function fetchValues(
  query: string,
  atMs: number,
  { stepS, ...options }: MetricOptions & { stepS?: number } = {},
): Promise<InstantValue[]> {
  type Result = { resultType: string; result: { metric: Labels; value: [number, string] }[] | [number, string] }
  const data = await evaluate<Result>('query', { query, time: atMs / 1000, step: stepS }, options)
  if (data.resultType === 'scalar') return [{ labels: {}, value: numberOf((data.result as [number, string])[1]) }]
  if (data.resultType !== 'vector') return []
  const result = data.result as { metric: Labels; value?: [number, string]; histogram?: [number, Histogram] }[]
  return result.map(({ metric, value, histogram }) => ({
    labels: metric,
    value: numberOf(value?.[1] ?? 'NaN'),
    ...(histogram && { histogram: histogram[1] }),
  }))
}

export async function fetchMetricLabels(range: TimeRange, match?: string, signal?: AbortSignal): Promise<string[]> {
  const params = { ...rangeParams(range), 'match[]': match }
  return (await getJson<Answer<string[]>>(`${API}labels`, params, { signal })).data
}

export async function fetchMetricLabelValues(
  name: string,
  range: TimeRange,
  match?: string,
  signal?: AbortSignal,
  limit?: number,
  headers: Record<string, string> = {},
): Promise<string[]> {
  const params = { ...rangeParams(range), 'match[]': match, limit }
  const path = `${API}label/${encodeURIComponent(name)}/values`
  return (await getJson<Answer<string[]>>(path, params, { signal, headers })).data
}

/** Most series that `fetchMetricSeries` returns by default. */
export const LISTED_SERIES_MAX = 1000

export async function fetchMetricSeries(
  match: string,
  range: TimeRange,
  signal?: AbortSignal,
  limit = LISTED_SERIES_MAX,
): Promise<Labels[]> {
  const params = { ...rangeParams(range), 'match[]': match, limit }
  return (await getJson<Answer<Labels[]>>(`${API}series`, params, { signal })).data
}

export interface MetricMetadata {
  type: string
  help: string
  unit: string
}

export async function fetchMetadata(signal?: AbortSignal): Promise<Record<string, MetricMetadata[]>> {
  return (await getJson<Answer<Record<string, MetricMetadata[]>>>(`${API}metadata`, {}, { signal })).data
}

export interface Exemplar {
  seriesLabels: Labels
  labels: Labels
  value: number
  ms: number
}

export async function fetchExemplars(query: string, range: TimeRange, signal?: AbortSignal): Promise<Exemplar[]> {
  type Entry = { seriesLabels: Labels; exemplars: { labels: Labels; value: string; timestamp: number }[] }
  const { data } = await getJson<Answer<Entry[]>>(`${API}query_exemplars`, { query, ...rangeParams(range) }, { signal })
  return data.flatMap(({ seriesLabels, exemplars }) =>
    exemplars.map(({ labels, value, timestamp }) => ({
      seriesLabels,
      labels,
      value: numberOf(value),
      ms: timestamp * 1000,
    })),
  )
}

/** The syntax tree of a query. */
export async function parseMetricQuery(query: string, signal?: AbortSignal): Promise<PromNode> {
  return (await getJson<Answer<PromNode>>(`${API}parse_query`, { query }, { signal })).data
}

export interface MetricQueryCost {
  series: number
  samples: number
  seconds: number
}

/** Evaluates a query to learn what it reads. */
export async function fetchMetricCost(
  query: string,
  range: TimeRange,
  stepS: number,
  signal?: AbortSignal,
): Promise<MetricQueryCost> {
  type Stats = { samples: { samplesRead?: number; totalQueryableSamples: number }; timings: { evalTotalTime: number } }
  const params = { query, start: range.startMs / 1000, end: range.endMs / 1000, step: stepS, stats: 'true' }
  const { data } = await getJson<Answer<{ result: unknown[]; stats: Stats }>>(`${API}query_range`, params, { signal })
  const { samples, timings } = data.stats
  return {
    series: data.result.length,
    samples: samples.samplesRead ?? samples.totalQueryableSamples,
    seconds: timings.evalTotalTime,
  }
}

export async function formatMetricQuery(query: string): Promise<string> {
  return (await getJson<Answer<string>>(`${API}format_query`, { query })).data
}

export interface Cardinality {
  /** Metrics by their number of series, and labels by their number of values. */
  metrics: { name: string; value: number }[]
  labels: { name: string; value: number }[]
}

export async function fetchCardinality(signal?: AbortSignal): Promise<Cardinality> {
  type Status = Record<'seriesCountByMetricName' | 'labelValueCountByLabelName', Cardinality['metrics']>
  const { data } = await getJson<Answer<Status>>(`${API}status/tsdb`, { limit: 10 }, { signal })
  return { metrics: data.seriesCountByMetricName, labels: data.labelValueCountByLabelName }
}
