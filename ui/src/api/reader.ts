// Tells the server on whose behalf a query runs, so that the page Usage can show which data nobody reads.

import { route, type PlaceName } from '../state/route.svelte'

/** These pages touch the data of every service, whether or not anybody needs it. */
const OVERVIEWS: PlaceName[] = ['home', 'server', 'usage']
/** These pages are such overviews until the user enters a query or opens a trace. */
const SEARCHES: PlaceName[] = ['logs', 'metrics', 'traces']

export function readerHeaders(): Record<string, string> {
  const { place } = route
  const dashboard = place === 'dashboards' && route.get('dashboard')
  if (dashboard) return { 'X-Dashboard-Uid': encodeURIComponent(dashboard) }
  const hasQuestion = route.get('id') || route.all('q').join('').trim()
  const isOverview = OVERVIEWS.includes(place) || (SEARCHES.includes(place) && !hasQuestion)
  return isOverview ? { 'X-Trefoil-Reader': 'background' } : {}
}
