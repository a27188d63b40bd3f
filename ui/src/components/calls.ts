// Calls between services, and to databases, queues and outside hosts: from span metrics, or from a sample of traces.

import { meanOf, type Report } from '../api/findings'
import { server as info } from '../api/info.svelte'
import { fetchValues } from '../api/prometheus'
import { fetchServiceCalls, type ServiceCalls } from '../api/serviceCalls'
import type { TimeRange } from '../state/time'
import {
  callsOf,
  isCounted,
  isToNamesake,
  keyOf,
  PEER_ATTRIBUTES,
  URL_ATTRIBUTES,
  type Call,
  type SampledSpan,
} from './callSample'
import { peerCondition } from './serviceLinks'
import { searchSpans } from './spanSearch'

/** Parts of the range from which traces are sampled, and traces of each part. */
const [PARTS, TRACES] = [6, 40]

/** Longest part in seconds if the sample only adds peers to the counted calls. */
const ADDING_PART_S_MAX = 3600

const SELECTED = [
  'span:parentID',
  'resource.service.name',
  'status',
  'kind',
  ...[...PEER_ATTRIBUTES, ...URL_ATTRIBUTES].map((key) => `span.${key}`),
]

/** The spans of traces from the last `partSMax` seconds of all parts of the range. With `name`, only traces in which it takes part. */
async function sampleTraces(
  name: string,
  range: TimeRange,
  partSMax: number,
  signal: AbortSignal,
): Promise<SampledSpan[][]> {
  const own = name && `{ resource.service.name = ${JSON.stringify(name)} || ${peerCondition(name)} } && `
  const q = `${own}{ } | select(${SELECTED.join(', ')})`
  const lengthMs = (range.endMs - range.startMs) / PARTS
  const parts = Array.from({ length: PARTS }, (_, at) => {
    const endMs = range.startMs + (at + 1) * lengthMs
    return searchSpans(q, { startMs: endMs - Math.min(lengthMs, partSMax * 1000), endMs }, TRACES, signal)
  })
  return (await Promise.all(parts)).flat()
}

const KINDS: Record<string, Call['kind']> = { database: 'database', virtual_node: 'external' }

function p95Of({ p95Seconds, p95BelowSeconds, p95AboveSeconds }: ServiceCalls): Pick<Call, 'p95S' | 'p95Sign'> {
  if (p95BelowSeconds) return { p95S: p95BelowSeconds, p95Sign: '<' }
  if (p95AboveSeconds) return { p95S: p95AboveSeconds, p95Sign: '>' }
  return { p95S: p95Seconds ?? 0 }
}

/** One call for each pair of client and server, which the server lists by type of connection. */
export function joined(counted: ServiceCalls[]): Call[] {
  const calls = new Map<string, Call>()
  for (const one of counted.toSorted((a, b) => b.requestsPerSecond - a.requestsPerSecond)) {
    // `user` stands for clients that send no spans, so the server of such a call is a service.
    const kind = one.client === 'user' ? 'service' : (KINDS[one.connectionType] ?? 'service')
    const ends = { from: one.client, to: one.server, kind }
    const empty: Call = { ...ends, perSecond: 0, failedShare: 0, ...p95Of(one), isEstimate: false }
    const call = calls.get(keyOf(ends)) ?? empty
    const failures = call.perSecond * call.failedShare + one.failuresPerSecond
    call.perSecond += one.requestsPerSecond
    call.failedShare = Math.min(1, failures / (call.perSecond || 1))
    if (one.callSelector) call.selector = one.callSelector
    if (one.connectionType === 'messaging_system') call.hasMessages = true
    calls.set(keyOf(ends), call)
  }
  return [...calls.values()]
}

/** Span metrics may name a peer by another attribute, so the second source adds only the kinds of peers that the first lacks. */
function merged(first: Call[], second: Call[]): Call[] {
  const keys = new Set(first.map(keyOf))
  const peerKey = ({ from, kind }: Call) => JSON.stringify([from, kind])
  const peers = new Set(first.filter(({ kind }) => kind !== 'service').map(peerKey))
  return [...first, ...second.filter((call) => !keys.has(keyOf(call)) && !peers.has(peerKey(call)))]
}

/** The messages that each service sends per second, from span metrics. */
async function fetchSentRates({ startMs, endMs }: TimeRange, signal: AbortSignal): Promise<Map<string, number>> {
  const lengthS = Math.max(1, Math.floor((endMs - startMs) / 1000))
  const query = `sum by (service) (rate(traces_spanmetrics_calls_total{span_kind="SPAN_KIND_PRODUCER"}[${lengthS}s]))`
  const values = await fetchValues(query, endMs, { signal })
  return new Map(values.map(({ labels, value }) => [labels.service ?? '', value]))
}

/** The calls that the services of a report make; for a report about one service, also those that it receives. */
export async function fetchCalls(
  { scope, services }: Pick<Report, 'scope' | 'services'>,
  signal: AbortSignal,
): Promise<Call[]> {
  // Calls are known only by the names of their services.
  const rates = new Map<string, number>()
  for (const { name, requestsPerSecond } of services)
    rates.set(name, (rates.get(name) ?? 0) + meanOf(requestsPerSecond))
  const isWanted = (call: Call) =>
    (call.from !== call.to || isToNamesake(call)) &&
    (scope.service ? call.from === scope.service || call.to === scope.service : rates.has(call.from))
  const [graph, sentRates] = await Promise.all([
    // An incident file of some services has whole traces, but only these services' part of the service graph.
    info.start?.incident?.services.length ? [] : fetchServiceCalls(scope.range, scope.service, signal),
    fetchSentRates(scope.range, signal),
  ])
  const counted = joined(graph)
  const exact = counted.filter((call) => isWanted(call) && call.from !== 'user')
  const isComplete = isCounted(counted, rates)
  const traces =
    isComplete && !scope.service
      ? []
      : await sampleTraces(scope.service, scope.range, isComplete ? ADDING_PART_S_MAX : Infinity, signal)
  const sampled = callsOf(traces, rates, isComplete ? sentRates : undefined).filter(isWanted)
  return isComplete ? merged(exact, sampled) : merged(sampled, exact)
}
