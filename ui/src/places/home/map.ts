// Service map: calls between services, as the server counted them, or from the spans of a sample of traces.

import { server as info } from '../../api/info.svelte'
import { fetchServiceCalls } from '../../api/server'
import { fetchCallSpans } from '../../api/tempo'
import type { TimeRange } from '../../state/time'
import type { ServiceHealth } from './services'

export interface Call {
  from: string
  to: string
  perSecond: number
  /** Share of the called service's requests that fail. */
  failedShare: number
}

/** Parts of the range from which traces are taken, and traces of each. */
const PARTS = 6
const TRACES = 50

/** Calls that `services` make, also to databases and external services. */
export async function fetchCalls(services: ServiceHealth[], range: TimeRange, signal: AbortSignal): Promise<Call[]> {
  // An incident file of some services has whole traces, but only these services' part of the service graph.
  if (info.start?.incident?.services.length) return estimateCalls(services, range, signal)
  const names = new Set(services.map((service) => service.name))
  const counted = (await fetchServiceCalls(range, signal)).filter(
    ({ client, server }) => client !== server && names.has(client),
  )
  const estimated = counted.some(({ server }) => names.has(server)) ? [] : await estimateCalls(services, range, signal)
  const calls = new Map<string, { from: string; to: string; perSecond: number; failures: number }>()
  for (const { client, server, requestsPerSecond, failuresPerSecond } of counted) {
    const key = JSON.stringify([client, server])
    const call = calls.get(key) ?? { from: client, to: server, perSecond: 0, failures: 0 }
    call.perSecond += requestsPerSecond
    call.failures += failuresPerSecond
    calls.set(key, call)
  }
  const exact = [...calls.values()].map(({ from, to, perSecond, failures }) => ({
    from,
    to,
    perSecond,
    failedShare: failures / (perSecond || 1),
  }))
  return [...exact, ...estimated.filter(({ from, to }) => !calls.has(JSON.stringify([from, to])))]
}

/**
 * Calls in a sample of traces, for times and tenants without metrics of spans. Their rate is the exact rate of the called
 * service, shared out as in the sample.
 */
async function estimateCalls(services: ServiceHealth[], range: TimeRange, signal: AbortSignal): Promise<Call[]> {
  const lengthMs = (range.endMs - range.startMs) / PARTS
  const parts = await Promise.all(
    Array.from({ length: PARTS }, (_, at) => {
      const startMs = range.startMs + at * lengthMs
      return fetchCallSpans({ startMs, endMs: startMs + lengthMs }, TRACES, signal)
    }),
  )
  const calls = new Map<string, { from: string; to: string; count: number }>()
  const entries = new Map<string, number>()
  for (const spans of parts.flat()) {
    const serviceOf = new Map(spans.map((span) => [span.id, span.service]))
    for (const { parentId, service } of spans) {
      const from = serviceOf.get(parentId)
      if (from === service || service === '') continue
      entries.set(service, (entries.get(service) ?? 0) + 1)
      if (from === undefined || from === '') continue
      const key = JSON.stringify([from, service])
      calls.set(key, { from, to: service, count: (calls.get(key)?.count ?? 0) + 1 })
    }
  }
  const known = new Map(services.map((service) => [service.name, service]))
  return [...calls.values()].map(({ from, to, count }) => ({
    from,
    to,
    perSecond: (known.get(to)?.requestRate ?? 0) * (count / (entries.get(to) ?? count)),
    failedShare: known.get(to)?.failedShare ?? 0,
  }))
}
