// Watches which data arrives or is rejected, and which integrations the server recognises in it.

import { untrack } from 'svelte'
import { asApiError, type ApiError } from '../../api/client'
import { fetchDiscards, type Discards } from '../../api/discards'
import { server } from '../../api/info.svelte'
import { fetchIntegrations, type Integration } from '../../api/integrations'
import { fetchLabelValues } from '../../api/loki'
import { fetchNewestMs } from '../../api/newest'
import { fetchMetricLabelValues } from '../../api/prometheus'
import { fetchTagValues } from '../../api/tempoTags'
import type { SignalName } from '../../language/resource'
import type { TimeRange } from '../../state/time'

export const SIGNALS: SignalName[] = ['logs', 'metrics', 'traces']
/** Senders are looked for in this time before the newest data, so that loaded old files are confirmed too. */
export const WINDOW_MS = 15 * 60_000
const PAUSE_MS_MIN = 2000
const PAUSE_MS_MAX = 30_000
/** The pause is this many times as long as the requests took, so that an open page does not keep a large server busy. */
const PAUSE_FACTOR = 5

export interface Arrival {
  newestMs: number
  range: TimeRange
  /** Names by their kind, such as `Services`. */
  senders: Record<string, string[]>
}

const SENDERS: Record<SignalName, (range: TimeRange, signal: AbortSignal) => Promise<Arrival['senders']>> = {
  logs: async (range, signal) => ({
    Services: await fetchLabelValues('service_name', range, '', signal),
    Hosts: await fetchLabelValues('host', range, '', signal),
  }),
  metrics: async (range, signal) => ({
    Jobs: await fetchMetricLabelValues('job', range, undefined, signal),
    Instances: await fetchMetricLabelValues('instance', range, undefined, signal),
  }),
  traces: async (range, signal) => ({
    Services: (await fetchTagValues('resource.service.name', range, '', signal)).map(({ value }) => value),
  }),
}

async function fetchArrival(kind: SignalName, signal: AbortSignal): Promise<Arrival | null> {
  const newestMs = await fetchNewestMs(kind, '', signal)
  if (newestMs === null) return null
  // One line with a date in the future must not hide the present senders.
  const endMs = Math.min(newestMs, Date.now()) + 1000
  const range = { startMs: endMs - WINDOW_MS, endMs }
  return { newestMs, range, senders: await SENDERS[kind](range, signal) }
}

export class Arrivals {
  /** Null for a signal without data, and missing while that is unknown. */
  bySignal = $state<Partial<Record<SignalName, Arrival | null>>>({})
  integrations = $state.raw<Integration[]>([])
  rejected = $state.raw<Discards>({ discards: [], isPartial: false })
  checkedMs = $state(0)
  error = $state.raw<ApiError>()

  /** Must be called while a component is created. */
  constructor() {
    $effect(() => {
      const controller = new AbortController()
      untrack(() => void this.#watch(controller.signal))
      return () => controller.abort()
    })
  }

  async #watch(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const startedMs = performance.now()
      // Each round has its own signal, whose end removes the notices about incomplete answers of that round.
      const round = new AbortController()
      if (document.visibilityState === 'visible') await this.#check(AbortSignal.any([signal, round.signal]))
      const pauseMs = Math.min(PAUSE_MS_MAX, Math.max(PAUSE_MS_MIN, PAUSE_FACTOR * (performance.now() - startedMs)))
      await new Promise((resolve) => setTimeout(resolve, pauseMs))
      round.abort()
    }
  }

  async #check(signal: AbortSignal): Promise<void> {
    const results = await Promise.allSettled([
      ...SIGNALS.map(async (kind) => {
        const arrival = await fetchArrival(kind, signal)
        this.bySignal[kind] = arrival
        this.checkedMs = Date.now()
      }),
      fetchIntegrations(signal).then((all) => (this.integrations = all)),
      fetchDiscards(signal).then((rejected) => (this.rejected = rejected)),
    ])
    const failure = results.find((result) => result.status === 'rejected')
    this.error = failure && asApiError(failure.reason)
    // The other pages must learn of the first data of each signal.
    if (SIGNALS.some((kind) => this.bySignal[kind] && !server.start?.newestNs[kind])) await server.load()
  }
}
