// Hints for panels whose selectors stopped matching while their service keeps sending.

import { getJson, tenantHeaders } from '../../api/client'
import { timesOf, type DataFrame } from './frames'

export interface SilentQuery {
  language: 'promql' | 'logql'
  query: string
}

const MINUTE_MS = 60_000
/** The check reads a day of data, so its answer serves all refreshes in this time. */
const KEPT_MS = 5 * MINUTE_MS
const KEPT_MAX = 500
const QUERIES_OF_PANEL_MAX = 3

/** Whether an answer is empty, or its data ends well before `endMs`. */
export function endsEarly(frames: DataFrame[], endMs: number, stepS: number): boolean {
  const recentMs = endMs - Math.max(2 * MINUTE_MS, 3 * stepS * 1000)
  return frames.every((frame) => timesOf(frame)?.values.every((ms) => Number(ms) < recentMs))
}

const kept = new Map<string, string[]>()
/** Checks run one after the other, which leaves the other connections to the panels. */
let lastCheck: Promise<unknown> = Promise.resolve()

async function check(silent: SilentQuery, timeMs: number, signal: AbortSignal): Promise<string[]> {
  const key = JSON.stringify([tenantHeaders(), silent, Math.floor(timeMs / KEPT_MS)])
  const known = kept.get(key)
  if (known || signal.aborted) return known ?? []
  const params = { ...silent, time: Math.floor(timeMs / 1000) }
  // A refresh does not abort a running check: with a short interval, none would ever finish.
  const hints = await getJson<{ blind: { summary: string }[] }>('trefoil/api/v1/blind_selectors', params)
    .then(({ blind }) => blind.map(({ summary }) => summary))
    .catch(() => [])
  if (kept.size >= KEPT_MAX) kept.clear()
  kept.set(key, hints)
  return hints
}

/** Asks the server why queries are silent. An error gives no hint. */
export async function fetchBlindHints(queries: SilentQuery[], timeMs: number, signal: AbortSignal): Promise<string[]> {
  const checks = queries.slice(0, QUERIES_OF_PANEL_MAX).map((silent) => {
    const hints = lastCheck.then(() => check(silent, timeMs, signal))
    lastCheck = hints
    return hints
  })
  return [...new Set((await Promise.all(checks)).flat())]
}
