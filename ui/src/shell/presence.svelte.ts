// Whether the pages that many tenants never need have anything to show. The navigation leaves out those that have nothing.

import { tenantHeaders, url, type Params } from '../api/client'
import { server } from '../api/info.svelte'
import { session } from '../api/session.svelte'
import type { TargetList } from '../api/targets'
import { route, type PageName } from '../state/route.svelte'
import { read, write } from '../state/settings.svelte'

/** A cluster that has not reported for this long is taken to be gone. */
const LOOKBACK_S = 86_400

/** Bypasses the client, because these answers are not data of the open page: they must not delay it, or add notices to it. */
async function ask<T>(path: string, params: Params, signal: AbortSignal): Promise<T> {
  const headers = { Accept: 'application/json', 'X-Trefoil-Reader': 'background', ...tenantHeaders() }
  const response = await fetch(url(`prometheus/api/v1/${path}`, params), { headers, signal, priority: 'low' })
  if (!response.ok) throw new Error(`status ${response.status}`)
  return ((await response.json()) as { data: T }).data
}

/** One request for each page, which reads no rows. The server answers it with the user's access policy. */
const PROBES: Partial<Record<PageName, (signal: AbortSignal) => Promise<boolean>>> = {
  async kubernetes(signal) {
    const { startMs, endMs } = server.start?.incident ?? { startMs: route.nowMs, endMs: route.nowMs }
    const range = { start: startMs / 1000 - LOOKBACK_S, end: endMs / 1000 }
    const params = { ...range, 'match[]': ['kube_pod_info', 'kube_node_info'], limit: 1 }
    return (await ask<string[]>('label/__name__/values', params, signal)).length > 0
  },
  async targets(signal) {
    if (server.start?.incident) return false
    const list = await ask<Partial<TargetList>>('targets', { state: 'active', limit: 1 }, signal)
    return [list.activeTargets, list.pools, list.rejectedObjects].some((items) => items?.length)
  },
}

/**
 * The pages with content for one tenant and role. An entry must not vanish under the pointer, so the list starts with the answers
 * of the last visit and only grows. A page that has become empty is left out from the next visit on.
 */
export class Presence {
  readonly #key = `pages.${session.tenant}`
  #shown = $state.raw(read(this.#key).split(' '))
  /** Pages that have been seen with content since this object was made. They are not asked about again. */
  #confirmed: string[] = []

  shows(page: PageName): boolean {
    return !(page in PROBES) || this.#shown.includes(page)
  }

  async check(signal: AbortSignal): Promise<void> {
    for (const [page, probe] of Object.entries(PROBES)) {
      if (this.#confirmed.includes(page)) continue
      const hasContent = await probe(signal).catch(() => undefined)
      if (signal.aborted) return
      // A failure says nothing about the page.
      if (hasContent === undefined) continue
      const others = read(this.#key)
        .split(' ')
        .filter((name) => name && name !== page)
      write(this.#key, (hasContent ? [...others, page] : others).join(' '))
      if (!hasContent) continue
      this.#confirmed.push(page)
      this.#shown = [...this.#shown, page]
    }
  }
}
