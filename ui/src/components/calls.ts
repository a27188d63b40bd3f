// Calls between services, and to databases, queues and outside hosts: from span metrics, or from a sample of traces.

import { getJson } from '../api/client'
import { meanOf, type Report } from '../api/findings'
import { server as info } from '../api/info.svelte'
import { fetchServiceCalls, type ServiceCalls } from '../api/serviceCalls'
import { attributesOf, type Attribute } from '../api/tempo'
import type { TimeRange } from '../state/time'
import {
  callsOf,
  isCounted,
  keyOf,
  PEER_ATTRIBUTES,
  peerOf,
  URL_ATTRIBUTES,
  type Call,
  type SampledSpan,
} from './callSample'
import { peerCondition } from './serviceLinks'

/** Parts of the range from which traces are sampled, traces of each part, and spans of each trace. */
const [PARTS, TRACES, SPANS] = [6, 40, 100]

/** Longest part in seconds if the sample only adds peers to the counted calls. */
const ADDING_PART_S_MAX = 3600

const SELECTED = [
  'span:parentID',
  'resource.service.name',
  'status',
  'kind',
  ...[...PEER_ATTRIBUTES, ...URL_ATTRIBUTES].map((key) => `span.${key}`),
]

interface SearchAnswer {
  traces?: { spanSets?: { spans?: { spanID?: string; durationNanos?: string; attributes?: Attribute[] }[] }[] }[]
}

/** The spans of traces from the last `partSMax` seconds of all parts of the range. With `name`, only traces in which it takes part. */
async function sampleTraces(
  name: string,
  range: TimeRange,
  partSMax: number,
  signal: AbortSignal,
): Promise<SampledSpan[][]> {
  const own = name && `{ resource.service.name = ${JSON.stringify(name)} || ${peerCondition(name)} } && `
  const q = `${own}{ } | select(${SELECTED.join(', ')})`
  const lengthS = (range.endMs - range.startMs) / 1000 / PARTS
  const parts = Array.from({ length: PARTS }, (_, at) => {
    const end = range.startMs / 1000 + (at + 1) * lengthS
    const params = {
      q,
      start: Math.floor(end - Math.min(lengthS, partSMax)),
      end: Math.ceil(end),
      limit: TRACES,
      spss: SPANS,
    }
    return getJson<SearchAnswer>('tempo/api/search', params, { signal })
  })
  return (await Promise.all(parts))
    .flatMap(({ traces = [] }) => traces)
    .map(({ spanSets = [] }) =>
      spanSets
        .flatMap(({ spans = [] }) => spans)
        .map(({ spanID = '', durationNanos = '0', attributes }) => {
          const values = attributesOf(attributes)
          return { id: spanID, seconds: Number(durationNanos) / 1e9, peer: peerOf(values), values }
        }),
    )
}

const KINDS: Record<string, Call['kind']> = { database: 'database', virtual_node: 'external' }

function p95Of({ p95Seconds, p95BelowSeconds, p95AboveSeconds }: ServiceCalls): Pick<Call, 'p95S' | 'p95Sign'> {
  if (p95BelowSeconds) return { p95S: p95BelowSeconds, p95Sign: '<' }
  if (p95AboveSeconds) return { p95S: p95AboveSeconds, p95Sign: '>' }
  return { p95S: p95Seconds ?? 0 }
}

/** One call for each pair of client and server, which the server lists by type of connection. */
function joined(counted: ServiceCalls[]): Call[] {
  const calls = new Map<string, Call>()
  for (const one of counted.toSorted((a, b) => b.requestsPerSecond - a.requestsPerSecond)) {
    const ends = { from: one.client, to: one.server }
    // `user` stands for clients that send no spans, so the server of such a call is a service.
    const kind = one.client === 'user' ? 'service' : (KINDS[one.connectionType] ?? 'service')
    const empty: Call = { ...ends, kind, perSecond: 0, failedShare: 0, ...p95Of(one), isEstimate: false }
    const call = calls.get(keyOf(ends)) ?? empty
    const failures = call.perSecond * call.failedShare + one.failuresPerSecond
    call.perSecond += one.requestsPerSecond
    call.failedShare = Math.min(1, failures / (call.perSecond || 1))
    calls.set(keyOf(ends), call)
  }
  return [...calls.values()]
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
  const isWanted = ({ from, to }: Call) =>
    from !== to && (scope.service ? from === scope.service || to === scope.service : rates.has(from))
  // An incident file of some services has whole traces, but only these services' part of the service graph.
  const counted = info.start?.incident?.services.length
    ? []
    : joined(await fetchServiceCalls(scope.range, scope.service, signal))
  const exact = counted.filter((call) => isWanted(call) && call.from !== 'user')
  const isComplete = isCounted(counted, rates)
  if (isComplete && !scope.service) return exact
  const traces = await sampleTraces(scope.service, scope.range, isComplete ? ADDING_PART_S_MAX : Infinity, signal)
  const sampled = callsOf(traces, rates).filter(isWanted)
  // Span metrics may name a peer by another attribute, so the second source adds only the kinds of peers that the first lacks.
  const [first, second] = isComplete ? [exact, sampled] : [sampled, exact]
  const keys = new Set(first.map(keyOf))
  const peerKey = ({ from, kind }: Call) => keyOf({ from, to: kind })
  const peers = new Set(first.filter(({ kind }) => kind !== 'service').map(peerKey))
  return [...first, ...second.filter((call) => !keys.has(keyOf(call)) && !peers.has(peerKey(call)))]
}
