// Reads links to Grafana's Explore, so that the same query can be opened here.

import { href } from '../state/route.svelte'

interface Pane {
  queries?: { expr?: string; query?: string; datasource?: { type?: string } | string }[]
  range?: { from?: string; to?: string }
}

function paneOf(url: URL): Pane | undefined {
  const panes = url.searchParams.get('panes')
  if (panes) return Object.values(JSON.parse(panes) as Record<string, Pane>)[0]
  const left = url.searchParams.get('left')
  return left ? (JSON.parse(left) as Pane) : undefined
}

/** Address of the same query here; undefined for other texts. */
export function grafanaLink(text: string): string | undefined {
  if (!/^https?:\/\/.*\/explore\?/.test(text)) return undefined
  try {
    const pane = paneOf(new URL(text))
    const first = pane?.queries?.[0]
    const query = first?.expr ?? first?.query
    if (!first || !query) return undefined
    const type = typeof first.datasource === 'object' ? (first.datasource.type ?? '') : ''
    const page = type.includes('tempo') ? 'traces' : type.includes('prom') || !query.includes('{') ? 'metrics' : 'logs'
    return href(page, { q: query, from: pane?.range?.from, to: pane?.range?.to })
  } catch {
    return undefined
  }
}
