// Answers that cost more than the numbers of the services, and change less. A page that refreshes itself asks for them once a minute.

import { route } from '../../state/route.svelte'

const PERIOD_MS = 60_000

/** Keeps the last answer of a query for a minute, as long as `key`, the range and the tenant are the same. */
export function minutely<T>() {
  let known: { key: string; answer: T } | undefined
  return async (key: unknown, load: () => Promise<T>): Promise<T> => {
    const minute = Math.floor(route.nowMs / PERIOD_MS)
    const full = JSON.stringify([key, route.from, route.to, route.tenant, minute])
    if (known?.key !== full) known = { key: full, answer: await load() }
    return known.answer
  }
}
