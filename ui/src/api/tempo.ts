// Calls of the traces API.

import { msOfNs, type TimeRange } from '../state/time'
import { getJson, type RequestOptions } from './client'
import type { Frame, Labels } from './series'
import { API, seconds } from './tempoTags'

export interface AttributeValue {
  stringValue?: string
  intValue?: string | number
  doubleValue?: number
  boolValue?: boolean
  bytesValue?: string
  arrayValue?: { values?: AttributeValue[] }
  kvlistValue?: { values?: Attribute[] }
}

export interface Attribute {
  key: string
  value: AttributeValue
}

export function attributeText(value: AttributeValue | undefined): string {
  if (!value) return ''
  if (value.arrayValue) return `[${(value.arrayValue.values ?? []).map(attributeText).join(', ')}]`
  if (value.kvlistValue) {
    return `{${(value.kvlistValue.values ?? []).map((one) => `${one.key}: ${attributeText(one.value)}`).join(', ')}}`
  }
  return String(value.stringValue ?? value.intValue ?? value.doubleValue ?? value.boolValue ?? value.bytesValue ?? '')
}

export const attributesOf = (list: Attribute[] = []): Labels =>
  Object.fromEntries(list.map(({ key, value }) => [key, attributeText(value)]))

export interface FoundTrace {
  id: string
  service: string
  name: string
  startMs: number
  durationMs: number
  spans: number
  errors: number
  services: string[]
  /** Number of spans that match the query. */
  matched: number
  /** The first of them. */
  spanId?: string
}

interface SearchAnswer {
  traces?: {
    traceID: string
    rootServiceName?: string
    rootTraceName?: string
    startTimeUnixNano: string
    durationMs?: number
    spanSets?: { matched?: number; spans?: { spanID?: string; durationNanos?: string; attributes?: Attribute[] }[] }[]
    serviceStats?: Record<string, { spanCount?: number; errorCount?: number }>
  }[]
}

export async function searchTraces(
  query: string,
  range: TimeRange,
  limit: number,
  options: RequestOptions = {},
): Promise<FoundTrace[]> {
  const params = { q: query, ...seconds(range), limit, spss: 1 }
  const { traces = [] } = await getJson<SearchAnswer>(`${API}search`, params, options)
  return traces.map((trace) => {
    const stats = Object.values(trace.serviceStats ?? {})
    return {
      id: trace.traceID,
      service: trace.rootServiceName ?? '',
      name: trace.rootTraceName ?? '',
      startMs: Number(trace.startTimeUnixNano) / 1e6,
      durationMs: trace.durationMs ?? Number(trace.spanSets?.[0]?.spans?.[0]?.durationNanos ?? 0) / 1e6,
      spans: stats.reduce((sum, one) => sum + (one.spanCount ?? 0), 0),
      errors: stats.reduce((sum, one) => sum + (one.errorCount ?? 0), 0),
      services: Object.keys(trace.serviceStats ?? {}),
      matched: trace.spanSets?.reduce((sum, one) => sum + (one.matched ?? 0), 0) ?? 0,
      spanId: trace.spanSets?.[0]?.spans?.[0]?.spanID,
    }
  })
}

/** Number of traces, spans and bytes that a search reads. */
export async function fetchSearchCost(query: string, range: TimeRange, limit: number, signal?: AbortSignal) {
  type Cost = { inspectedTraces?: number; inspectedSpans?: string; inspectedBytes?: string }
  const params = { q: query, ...seconds(range), limit, spss: 1 }
  const { metrics = {} } = await getJson<{ metrics?: Cost }>(`${API}search`, params, { signal })
  return {
    traces: metrics.inspectedTraces ?? 0,
    spans: Number(metrics.inspectedSpans ?? 0),
    bytes: Number(metrics.inspectedBytes ?? 0),
  }
}

interface SpanSeries {
  labels?: Attribute[]
  samples?: { timestampMs: string; value?: number }[]
  value?: number
}

/** Metrics of spans over a range. With `align`, the steps are their multiples in UTC; otherwise they end with the range. */
export async function fetchSpanSeries(
  query: string,
  range: TimeRange,
  stepS: number,
  { align = true, ...options }: RequestOptions & { align?: boolean } = {},
): Promise<Frame> {
  const [start, end] = [range.startMs / 1000, range.endMs / 1000]
  // A duration cannot have a fraction.
  const step = Number.isInteger(stepS) ? `${stepS}s` : `${Math.round(stepS * 1000)}ms`
  const params = { q: query, start, end, step, exemplars: 0, align: String(align), partial: 'true' }
  const { series = [] } = await getJson<{ series?: SpanSeries[] }>(`${API}metrics/query_range`, params, options)
  const times = [...new Set(series.flatMap((one) => one.samples?.map((sample) => Number(sample.timestampMs)) ?? []))]
  times.sort((a, b) => a - b)
  const at = new Map(times.map((time, index) => [time, index]))
  return {
    times: times.map((ms) => ms / 1000),
    series: series.map((one) => {
      const values = new Array<number | null>(times.length).fill(null)
      for (const { timestampMs, value } of one.samples ?? []) {
        values[at.get(Number(timestampMs)) ?? 0] = Number.isFinite(value) ? (value ?? 0) : null
      }
      return { labels: attributesOf(one.labels), values }
    }),
  }
}

/** One value for each series over the whole range. */
export async function fetchSpanValues(query: string, range: TimeRange, options: RequestOptions = {}) {
  const params = { q: query, start: range.startMs / 1000, end: range.endMs / 1000, partial: 'true' }
  const { series = [] } = await getJson<{ series?: SpanSeries[] }>(`${API}metrics/query`, params, options)
  return series.map((one) => ({ labels: attributesOf(one.labels), value: one.value ?? 0 }))
}

export interface SpanEvent {
  name: string
  ms: number
  attributes: Labels
}

export interface Span {
  id: string
  parentId: string
  name: string
  service: string
  kind: string
  startMs: number
  endMs: number
  isError: boolean
  statusMessage: string
  attributes: Labels
  resource: Labels
  scope: string
  events: SpanEvent[]
  links: { traceId: string; spanId: string }[]
}

interface RawSpan {
  spanId: string
  parentSpanId?: string
  name?: string
  kind?: string
  startTimeUnixNano?: string
  endTimeUnixNano?: string
  attributes?: Attribute[]
  status?: { code?: string | number; message?: string }
  events?: { name?: string; timeUnixNano?: string; attributes?: Attribute[] }[]
  links?: { traceId: string; spanId: string }[]
}

interface TraceAnswer {
  trace?: {
    resourceSpans?: {
      resource?: { attributes?: Attribute[] }
      scopeSpans?: { scope?: { name?: string; version?: string }; spans?: RawSpan[] }[]
    }[]
  }
  status?: string
  message?: string
}

/** Whether the span stands for one that the user's role cannot read. Such a span has only ids and times. */
export const isPlaceholder = (span: Span): boolean => span.resource['trefoil.placeholder'] === 'true'

const HEX_ID = /^(?:[0-9a-f]{16}){1,2}$/
const HEX_BYTES = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'))

/** Ids are base64 in JSON and hexadecimal everywhere else. */
export function hexId(id: string | undefined): string {
  if (!id) return ''
  if (HEX_ID.test(id)) return id
  const bytes = atob(id)
  let hex = ''
  for (let at = 0; at < bytes.length; at++) hex += HEX_BYTES[bytes.charCodeAt(at)] ?? ''
  return hex
}

/** Converts times like those of log lines, so that a line at the very start or end of a span lies within it. */
export function spanOf(raw: RawSpan, resource: Labels, scope: string): Span {
  return {
    id: hexId(raw.spanId),
    parentId: hexId(raw.parentSpanId),
    name: raw.name ?? '',
    service: resource['service.name'] ?? '',
    kind: (raw.kind ?? '').replace('SPAN_KIND_', '').toLowerCase(),
    startMs: msOfNs(raw.startTimeUnixNano ?? '0'),
    endMs: msOfNs(raw.endTimeUnixNano ?? '0'),
    isError: raw.status?.code === 'STATUS_CODE_ERROR' || raw.status?.code === 2,
    statusMessage: raw.status?.message ?? '',
    attributes: attributesOf(raw.attributes),
    resource,
    scope,
    events: (raw.events ?? []).map((event) => ({
      name: event.name ?? '',
      ms: msOfNs(event.timeUnixNano ?? '0'),
      attributes: attributesOf(event.attributes),
    })),
    links: (raw.links ?? []).map((link) => ({ traceId: hexId(link.traceId), spanId: hexId(link.spanId) })),
  }
}

export interface Trace {
  spans: Span[]
  /** Reason why spans are missing; empty for a complete trace. */
  partial: string
}

export async function fetchTrace(id: string, signal?: AbortSignal): Promise<Trace> {
  const answer = await getJson<TraceAnswer>(`${API}v2/traces/${encodeURIComponent(id)}`, {}, { signal, urgent: true })
  const spans = (answer.trace?.resourceSpans ?? []).flatMap(({ resource, scopeSpans = [] }) => {
    const attributes = attributesOf(resource?.attributes)
    return scopeSpans.flatMap(({ scope, spans: raw = [] }) =>
      raw.map((span) => spanOf(span, attributes, [scope?.name, scope?.version].filter(Boolean).join(' '))),
    )
  })
  // Tempo's API answers an unknown id with an empty trace.
  if (spans.length === 0) throw new Error('trace not found')
  return { spans, partial: answer.status === 'PARTIAL' ? (answer.message ?? 'Some spans are missing.') : '' }
}
