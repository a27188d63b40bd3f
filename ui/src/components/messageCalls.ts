// Messages that the service graph does not pair with their producer: the consumer lags, or only links to the producer's span.

import { fetchValues } from '../api/prometheus'
import type { ServiceCalls } from '../api/serviceCalls'
import type { TimeRange } from '../state/time'
import { p95Of, parentOf, serviceOf, type Call, type SampledSpan } from './callSample'
import { searchSpans } from './spanSearch'

/** The graph explains a rate if it has counted at least this share of it. */
export const EXPLAINED_SHARE = 0.75

/** Most consumers whose producers are searched. */
const CONSUMERS_MAX = 10
/** Traces of each consumer. The server looks up this many trace ids in its index; for more it would scan. */
const TRACES = 16
/** Longest range of a search, and the time before it in which a linked producer is searched. */
const [SEARCH_MS_MAX, LAG_MS_MAX] = [86_400_000, 3_600_000]

/** Messages per second by service, from span metrics. */
export type MessageRates = Record<'sent' | 'received' | 'failed', Map<string, number>>

export async function fetchMessageRates({ startMs, endMs }: TimeRange, signal: AbortSignal): Promise<MessageRates> {
  const spans = 'traces_spanmetrics_calls_total{span_kind=~"SPAN_KIND_PRODUCER|SPAN_KIND_CONSUMER"}'
  const lengthS = Math.max(1, Math.floor((endMs - startMs) / 1000))
  const query = `sum by (service, span_kind, status_code) (rate(${spans}[${lengthS}s]))`
  const rates: MessageRates = { sent: new Map(), received: new Map(), failed: new Map() }
  for (const { labels, value } of await fetchValues(query, endMs, { signal })) {
    const { service = '' } = labels
    const add = (sums: Map<string, number>) => sums.set(service, (sums.get(service) ?? 0) + value)
    const isSent = labels.span_kind === 'SPAN_KIND_PRODUCER'
    add(isSent ? rates.sent : rates.received)
    if (!isSent && labels.status_code === 'STATUS_CODE_ERROR') add(rates.failed)
  }
  return rates
}

/** The consumers among `services` whose messages the graph does not explain, the busiest first. */
export function unpairedConsumers(services: string[], { received }: MessageRates, graph: ServiceCalls[]): string[] {
  const rateOf = (name: string) => received.get(name) ?? 0
  const pairedRateOf = (name: string) =>
    graph
      .filter(({ server, connectionType }) => server === name && connectionType === 'messaging_system')
      .reduce((sum, { requestsPerSecond }) => sum + requestsPerSecond, 0)
  return services
    .filter((name) => rateOf(name) > 0 && pairedRateOf(name) < EXPLAINED_SHARE * rateOf(name))
    .sort((a, b) => rateOf(b) - rateOf(a))
    .slice(0, CONSUMERS_MAX)
}

/** The spans that the first links of `spans` point to, by their ids. */
async function fetchLinked(spans: SampledSpan[], range: TimeRange, signal: AbortSignal) {
  const ids = [...new Set(spans.flatMap(({ values }) => values['link:traceID'] ?? []))].slice(0, TRACES)
  if (ids.length === 0) return new Map<string, SampledSpan>()
  const isLinked = ids.map((id) => `trace:id = ${JSON.stringify(id)}`).join(' || ')
  const q = `{ (${isLinked}) && kind = producer } | select(resource.service.name)`
  const traces = await searchSpans(q, { ...range, startMs: range.startMs - LAG_MS_MAX }, TRACES, signal)
  return new Map(traces.flat().map((span) => [span.id, span]))
}

/** The calls from the producers of a consumer. Its newest traces tell how its messages divide among them. */
export async function fetchProducerCalls(
  consumer: string,
  { received, failed }: MessageRates,
  { startMs, endMs }: TimeRange,
  signal: AbortSignal,
): Promise<Call[]> {
  const range = { startMs: Math.max(startMs, endMs - SEARCH_MS_MAX), endMs }
  const own = `{ resource.service.name = ${JSON.stringify(consumer)} && kind = consumer }`
  const q = `${own} && { } | select(span:parentID, resource.service.name, kind, link:traceID, link:spanID)`
  const messages = (await searchSpans(q, range, TRACES, signal)).flatMap((trace) =>
    trace
      .filter((span) => serviceOf(span) === consumer && span.values.kind === 'consumer')
      .map((span) => ({ span, sender: serviceOf(trace.find(({ id }) => id === parentOf(span))) })),
  )
  const isForeign = (sender: string) => sender !== '' && sender !== consumer
  const withoutSender = messages.filter(({ sender }) => !isForeign(sender)).map(({ span }) => span)
  const linked = await fetchLinked(withoutSender, range, signal)
  const bySender = new Map<string, SampledSpan[]>()
  for (const { span, sender } of messages) {
    const from = isForeign(sender) ? sender : serviceOf(linked.get(span.values['link:spanID'] ?? ''))
    if (isForeign(from)) bySender.set(from, [...(bySender.get(from) ?? []), span])
  }
  const perSecond = received.get(consumer) ?? 0
  return [...bySender].map(([from, spans]) => ({
    from,
    to: consumer,
    kind: 'service',
    perSecond: (perSecond * spans.length) / messages.length,
    failedShare: (failed.get(consumer) ?? 0) / (perSecond || 1),
    p95S: p95Of(spans),
    isEstimate: true,
  }))
}
