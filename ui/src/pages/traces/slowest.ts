// Finds the slowest traces of a range, although a search returns only the newest.

import type { FoundTrace } from '../../api/tempo'

/** A search asks for so many times the wanted traces, and thereby narrows the durations by that factor. */
const OVERSAMPLING = 5
const SEARCHES_MAX = 12

export interface TraceList {
  traces: FoundTrace[]
  /** Whether the range may have slower traces than the listed ones. */
  mayLackSlower: boolean
}

/**
 * The `count` slowest traces, exact to a millisecond. `search` returns at most `limit` traces that take at least `minMs`. A search
 * with fewer has found all of them, so the threshold rises until that happens below the fastest trace of the list.
 */
export async function findSlowest(
  search: (minMs: number, limit: number) => Promise<FoundTrace[]>,
  count: number,
): Promise<TraceList> {
  const limit = count * OVERSAMPLING
  let traces: FoundTrace[] = []
  let [minMs, completeMs] = [0, Infinity]
  for (let round = 1; round <= SEARCHES_MAX; round += 1) {
    const found = await search(minMs, limit)
    if (found.length < limit) completeMs = minMs
    const seen = new Map([...traces, ...found].map((trace) => [trace.id, trace]))
    traces = [...seen.values()].sort((a, b) => b.durationMs - a.durationMs).slice(0, count)
    const neededMs = Math.floor(traces.at(-1)?.durationMs ?? 0) + 1
    if (completeMs <= neededMs) return { traces, mayLackSlower: false }
    // If older traces are slower, each search gains little. Every second one therefore halves the remaining interval.
    const leapMs = completeMs === Infinity ? 4 * (traces[0]?.durationMs ?? 0) : (neededMs + completeMs) / 2
    minMs = round % 2 === 1 ? neededMs : Math.max(neededMs, Math.floor(leapMs))
  }
  return { traces, mayLackSlower: true }
}
