// Estimates of calls from a sample of traces, for spans that span metrics have not counted.

import * as semconv from '../api/semconv'
import type { Labels } from '../api/series'

export interface Call {
  from: string
  to: string
  /** The kind of `to`. */
  kind: 'service' | 'database' | 'queue' | 'external'
  perSecond: number
  failedShare: number
  p95S: number
  /** Set if the percentile is only known to be less or greater than `p95S`. */
  p95Sign?: '<' | '>'
  /** Whether the figures come from a sample of traces. */
  isEstimate: boolean
  /** The name of the far end in spans, if `to` is another one. */
  peer?: string
  /** The TraceQL condition on the spans that call a database, whose name may be in none of their attributes. */
  selector?: string
  /** Whether some of the calls are messages, whose consumer may be in another trace. */
  hasMessages?: boolean
}

export const PEER_TITLES: Record<Call['kind'], string> = {
  service: 'service',
  database: 'database',
  queue: 'queue',
  external: 'external host',
}

const DATABASE_ATTRIBUTES = [...semconv.DB_NAMESPACE, ...semconv.DB_SYSTEM]

/** Attributes that name the far end of a call, in the order in which the service graph tries them. */
export const PEER_ATTRIBUTES = [
  ...semconv.PEER_SERVICE,
  ...DATABASE_ATTRIBUTES,
  ...semconv.MESSAGING_DESTINATION,
  ...semconv.CALLED_HOST,
  'messaging.system',
]

/** Attributes with the URL of a call. Some instrumentations name the host nowhere else. */
export const URL_ATTRIBUTES = semconv.URL

/** The host and port of a URL, without the user and password before them. */
const hostOf = (url = '') => /^[^/]+:\/\/(?:[^/?#]*@)?([^/?#]*)/.exec(url)?.[1]

/** The far end that the attributes of a span name, or empty. */
export const peerOf = (values: Labels): string =>
  [...PEER_ATTRIBUTES.map((key) => values[key]), ...URL_ATTRIBUTES.map((key) => hostOf(values[key]))].find(Boolean) ??
  ''

export interface SampledSpan {
  id: string
  seconds: number
  /** The far end that its attributes name, or empty. */
  peer: string
  /** The selected attributes and intrinsics. */
  values: Labels
}

type Ends = Pick<Call, 'from' | 'to' | 'kind'>

/** Whether a service calls a database or a queue that has the service's own name. */
export const isToNamesake = ({ from, to, kind }: Ends): boolean =>
  from === to && (kind === 'database' || kind === 'queue')

export const keyOf = (ends: Ends): string => JSON.stringify([ends.from, ends.to, isToNamesake(ends) && ends.kind])

/** Whether the counted calls explain the request rate of some service. They do not if its spans arrived too late. */
export function isCounted(counted: Call[], rates: Map<string, number>): boolean {
  const received = new Map<string, number>()
  for (const { to, perSecond } of counted.filter((call) => !isToNamesake(call)))
    received.set(to, (received.get(to) ?? 0) + perSecond)
  return [...rates].some(([name, rate]) => Math.abs((received.get(name) ?? 0) - rate) < 0.25 * rate)
}

const serviceOf = (span: SampledSpan | undefined) => span?.values['service.name'] ?? ''
const parentOf = ({ values }: SampledSpan) => values['span:parentID'] ?? values.parentID ?? ''

function peerKind({ values }: SampledSpan): Call['kind'] {
  if (semconv.firstOf(values, DATABASE_ATTRIBUTES)) return 'database'
  return values.kind === 'producer' || values['messaging.system'] ? 'queue' : 'external'
}

/** Makes a server's span that has the id of a client's span, as Zipkin's tracers send it, the child of that span. */
function withUniqueIds(trace: SampledSpan[]): SampledSpan[] {
  const clients = new Set(trace.filter(({ values }) => values.kind === 'client').map(({ id }) => id))
  const isShared = ({ id, values }: SampledSpan) => values.kind === 'server' && clients.has(id)
  const servers = new Map(trace.filter(isShared).map((span) => [span.id, span]))
  const moved = (span: SampledSpan, id: string, parent: string) => ({
    ...span,
    id,
    values: { ...span.values, 'span:parentID': parent },
  })
  return trace.map((span) => {
    if (isShared(span)) return moved(span, `${span.id} server`, span.id)
    const server = servers.get(parentOf(span))
    return server && serviceOf(server) === serviceOf(span) ? moved(span, span.id, `${server.id} server`) : span
  })
}

const p95Of = (spans: SampledSpan[]): number =>
  spans.map(({ seconds }) => seconds).sort((a, b) => a - b)[Math.floor(0.95 * spans.length)] ?? 0

const isProducer = ({ values }: SampledSpan) => values.kind === 'producer'

/**
 * The calls in `traces`. Their counts are scaled by `rates`, the exact requests per second of either end. Those of messages are scaled
 * by `sentRates`, the exact messages per second of their sender, if it is known.
 */
export function callsOf(
  traces: SampledSpan[][],
  rates: Map<string, number>,
  sentRates = new Map<string, number>(),
): Call[] {
  const found = new Map<string, Ends & { spans: SampledSpan[] }>()
  const [requests, sent] = [new Map<string, number>(), new Map<string, number>()]
  const add = (ends: Ends, span: SampledSpan) => {
    const call = found.get(keyOf(ends)) ?? { ...ends, spans: [] }
    call.spans.push(span)
    found.set(keyOf(ends), call)
  }
  for (const trace of traces.map(withUniqueIds)) {
    const spans = new Map(trace.map((span) => [span.id, span]))
    const parents = new Set(trace.map(parentOf))
    for (const span of spans.values()) {
      const [own, caller] = [serviceOf(span), serviceOf(spans.get(parentOf(span)))]
      if (!own) continue
      if (caller !== own) requests.set(own, (requests.get(own) ?? 0) + 1)
      if (isProducer(span)) sent.set(own, (sent.get(own) ?? 0) + 1)
      if (caller && caller !== own) add({ from: caller, to: own, kind: 'service' }, span)
      const isUnanswered = span.values.kind === 'client' && !parents.has(span.id)
      if (span.peer && (isUnanswered || isProducer(span))) add({ from: own, to: span.peer, kind: peerKind(span) }, span)
    }
  }
  const weight = (name: string) => (requests.has(name) ? (rates.get(name) ?? 0) / (requests.get(name) ?? 1) : 0)
  return [...found.values()].map(({ spans, ...ends }) => {
    const { from, to } = ends
    const messageWeight = spans.every(isProducer) ? (sentRates.get(from) ?? 0) / (sent.get(from) ?? 1) : 0
    return {
      ...ends,
      kind: requests.has(to) && !isToNamesake(ends) ? 'service' : ends.kind,
      perSecond: spans.length * (messageWeight || weight(to) || weight(from)),
      failedShare: spans.filter(({ values }) => values.status === 'error').length / spans.length,
      p95S: p95Of(spans),
      isEstimate: true,
    }
  })
}
