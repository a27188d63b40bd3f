// Calls of the logs API.

import { msOfNs, type TimeRange } from '../state/time'
import { getJson, type RequestOptions } from './client'
import { frameOf, numberOf, type Frame, type Labels, type MatrixEntry } from './series'
import { shownText } from './shownText'

const API = 'loki/api/v1/'

export const LEVELS = ['fatal', 'error', 'warn', 'info', 'debug', 'unknown'] as const
export type Level = (typeof LEVELS)[number]

/** The server's reading of a line. */
export interface Description {
  level?: string
  /** The text with which a row begins. Without it, a row shows the whole line. */
  message?: string
  /** The fields that `| parse` gives. A row lists those whose values it shows nowhere else. */
  fields: { name: string; value: string; isListed?: boolean }[]
  unlistedMetadata?: string[]
  traceId?: string
  spanId?: string
}

export interface Line {
  /** Names the line in URLs. It is only the time until `withIds` has completed it. */
  id: string
  ns: string
  ms: number
  text: string
  /** The text as a row shows it: without colours of terminals, and not longer than a row needs. An event without a body shows its name. */
  shown: string
  level: Level
  labels: Labels
  metadata: Labels
  /** Labels that the query made from the line. */
  parsed: Labels
  description?: Description | undefined
}

/** Cost of an answer. */
export interface Cost {
  bytes: number
  lines: number
  seconds: number
}

interface Stats {
  summary?: { totalBytesProcessed?: number; totalLinesProcessed?: number; execTime?: number }
}

interface StreamEntry {
  stream: Labels
  values: [string, string, { structuredMetadata?: Labels; parsed?: Labels; description?: Description }?][]
}

interface QueryData {
  resultType: string
  result: unknown
  cursor?: string
  stats?: Stats
}

interface QueryAnswer {
  data: QueryData
  warnings?: string[]
}

/** The colour and mark of a stored level. The rare levels at both ends share those of their neighbours. */
export function levelOf(stored: string | undefined): Level {
  if (stored === 'critical') return 'fatal'
  return stored === 'trace' ? 'debug' : (LEVELS.find((level) => level === stored) ?? 'unknown')
}

const HEADERS = { 'X-Loki-Response-Encoding-Flags': 'categorize-labels' }

/** Times in nanoseconds do not fit into a number. */
const nanoseconds = (ms: number) => `${Math.round(ms)}000000`
const rangeParams = ({ startMs, endMs }: TimeRange) => ({ start: nanoseconds(startMs), end: nanoseconds(endMs) })

function costOf(stats: Stats | undefined): Cost {
  const { totalBytesProcessed = 0, totalLinesProcessed = 0, execTime = 0 } = stats?.summary ?? {}
  return { bytes: totalBytesProcessed, lines: totalLinesProcessed, seconds: execTime }
}

function linesOf(streams: StreamEntry[]): Line[] {
  const lines: Line[] = []
  for (const { stream, values } of streams) {
    for (const [ns, text, extra] of values) {
      const metadata = extra?.structuredMetadata ?? {}
      const parsed = extra?.parsed ?? {}
      const description = extra?.description
      const level = levelOf(description?.level)
      const ms = msOfNs(ns)
      const shown = shownText(text || (metadata.event_name ?? stream.event_name ?? ''))
      lines.push({ id: ns, ns, ms, text, shown, level, labels: stream, metadata, parsed, description })
    }
  }
  return lines
}

export const newestFirst = (a: Line, b: Line) => (a.ns === b.ns ? 0 : a.ns < b.ns ? 1 : -1)

export interface LinePage {
  lines: Line[]
  /** Fetches the next page; undefined after the last one. */
  cursor: string | undefined
  cost: Cost
  warnings: string[]
}

export interface LineOptions extends RequestOptions {
  limit?: number
  cursor?: string | undefined
  forward?: boolean
  partial?: boolean
  /** The query orders its lines itself. */
  sorted?: boolean
  /** Descriptions take more memory than their lines. Lines without one have no level, fields or trace. */
  describe?: boolean
}

/** Lines of a range, newest first unless `forward`. */
export async function fetchLines(query: string, range: TimeRange, options: LineOptions = {}): Promise<LinePage> {
  const { limit = 500, cursor, forward = false, partial = false, sorted = false, describe = true, ...rest } = options
  const params = {
    query,
    limit,
    ...rangeParams(range),
    direction: forward ? 'forward' : 'backward',
    cursor: sorted ? undefined : cursor,
    partial: partial ? 'true' : undefined,
    describe: String(describe),
  }
  const answer = await getJson<QueryAnswer>(`${API}query_range`, params, { ...rest, headers: HEADERS })
  const { data, warnings = [] } = answer
  const lines = linesOf(data.result as StreamEntry[])
  if (!sorted) lines.sort(forward ? (a, b) => newestFirst(b, a) : newestFirst)
  return { lines, cursor: data.cursor, cost: costOf(data.stats), warnings }
}

export interface SeriesAnswer {
  frame: Frame
  /** The points as they came. */
  entries: MatrixEntry[]
  cost: Cost
}

/** Values of a metric query over a range, `stepMs` apart. */
export async function fetchLogSeries(
  query: string,
  range: TimeRange,
  stepMs: number,
  options: RequestOptions = {},
): Promise<SeriesAnswer> {
  const params = { query, ...rangeParams(range), step: `${stepMs}ms` }
  const { data } = await getJson<QueryAnswer>(`${API}query_range`, params, options)
  const entries = data.result as MatrixEntry[]
  return { frame: frameOf(entries, range, stepMs / 1000), entries, cost: costOf(data.stats) }
}

export interface LabeledValue {
  labels: Labels
  value: number
}

/** Values of a metric query at the end of a range. */
export async function fetchLogValues(
  query: string,
  atMs: number,
  options: RequestOptions = {},
): Promise<LabeledValue[]> {
  const { data } = await getJson<QueryAnswer>(`${API}query`, { query, time: nanoseconds(atMs) }, options)
  const result = data.result as { metric: Labels; value: [number, string] }[]
  return result.map(({ metric, value }) => ({ labels: metric, value: numberOf(value[1]) }))
}

/** Runs `countQuery`, whose window is as long as `range`, over exactly the lines of that range. */
export async function fetchLineCount(countQuery: string, range: TimeRange, signal: AbortSignal): Promise<number> {
  // A window includes its end but not its start, unlike a range.
  const params = { query: countQuery, time: `${Math.round(range.endMs) - 1}999999` }
  const { data } = await getJson<QueryAnswer>(`${API}query`, params, { signal })
  return (data.result as { value: [number, string] }[]).reduce((sum, { value }) => sum + numberOf(value[1]), 0)
}

export async function fetchLabelNames(range: TimeRange, selector = '', signal?: AbortSignal): Promise<string[]> {
  const params = { ...rangeParams(range), query: selector || undefined }
  return (await getJson<{ data?: string[] }>(`${API}labels`, params, { signal })).data ?? []
}

export async function fetchLabelValues(
  name: string,
  range: TimeRange,
  selector = '',
  signal?: AbortSignal,
): Promise<string[]> {
  const params = { ...rangeParams(range), query: selector || undefined }
  const path = `${API}label/${encodeURIComponent(name)}/values`
  return (await getJson<{ data?: string[] }>(path, params, { signal })).data ?? []
}

export interface DetectedField {
  label: string
  type: string
  cardinality: number
  parsers: string[] | null
}

/** Fields of the newest lines: metadata has no parser, fields of the text name theirs. */
export async function fetchFields(query: string, range: TimeRange, signal?: AbortSignal): Promise<DetectedField[]> {
  const params = { query, ...rangeParams(range), line_limit: 1000, limit: 200, formats: 'true' }
  return (await getJson<{ fields?: DetectedField[] }>(`${API}detected_fields`, params, { signal })).fields ?? []
}

export async function fetchDetectedLabels(
  selector: string,
  range: TimeRange,
  signal?: AbortSignal,
): Promise<{ label: string; cardinality: number }[]> {
  const params = { query: selector, ...rangeParams(range) }
  const answer = await getJson<{ detectedLabels?: { label: string; cardinality: number }[] }>(
    `${API}detected_labels`,
    params,
    { signal },
  )
  return answer.detectedLabels ?? []
}

export interface Pattern {
  pattern: string
  level?: string
  samples: [number, number][]
}

export async function fetchPatterns(selector: string, range: TimeRange, stepS: number, signal?: AbortSignal) {
  const params = { query: selector, ...rangeParams(range), step: `${stepS}s` }
  const answer = await getJson<{ data?: Pattern[]; warnings?: string[] }>(`${API}patterns`, params, { signal })
  return { patterns: answer.data ?? [], warnings: answer.warnings ?? [] }
}

export async function formatLogQuery(query: string): Promise<string> {
  return (await getJson<{ data: string }>(`${API}format_query`, { query })).data
}

export interface Explanation {
  query: string
  root: string[]
  leaves: {
    text: string
    selector: string
    stages: { text: string; doneBy: string; why: string }[]
    reads: string
    estimate: Record<string, unknown> & Record<'heads' | 'rows', { rows: number; bytes: number }>
  }[]
}

export async function explainLogQuery(query: string, range: TimeRange, signal?: AbortSignal): Promise<Explanation> {
  const params = { query, ...rangeParams(range) }
  return (await getJson<{ data: Explanation }>(`${API}explain`, params, { signal })).data
}

/** Bytes of the streams by labels, for the largest consumers. */
export async function fetchVolume(
  range: TimeRange,
  targetLabel: string,
  signal?: AbortSignal,
): Promise<{ volumes: LabeledValue[]; warnings: string[] }> {
  const params = { query: `{${targetLabel}=~".+"}`, ...rangeParams(range), targetLabels: targetLabel, limit: 20 }
  const { data, warnings = [] } = await getJson<QueryAnswer>(`${API}index/volume`, params, { signal })
  const result = data.result as { metric: Labels; value: [number, string] }[]
  return { volumes: result.map(({ metric, value }) => ({ labels: metric, value: numberOf(value[1]) })), warnings }
}

export interface TailFrame {
  lines: Line[]
  dropped: number
  /** Reasons why lines may be missing. */
  warnings: string[]
}

/** Parses a message of a live tail. */
export function tailFrame(text: string): TailFrame {
  const frame = JSON.parse(text) as { streams?: StreamEntry[]; dropped_entries?: unknown[] | null; warnings?: string[] }
  const warnings = frame.warnings ?? []
  // Each warning is a dropped entry, too.
  const dropped = (frame.dropped_entries?.length ?? 0) - warnings.length
  return { lines: linesOf(frame.streams ?? []), dropped, warnings }
}
