// Entries of the palette: some are known, some come from the server, and some are made from what was pasted.

import { fetchRules } from '../api/alerts'
import { fetchLabelValues } from '../api/loki'
import { fetchMetricLabelValues } from '../api/prometheus'
import { listDocuments, readDocument } from '../api/server'
import { fetchTagValues } from '../api/tempo'
import { rulesOf } from '../api/alertRules'
import { queryFor, metricKind } from '../language/promql'
import { quoted } from '../language/tokens'
import { go, href, lastHref, open, route, serverPath, type Changes, type PlaceName } from '../state/route.svelte'
import { pastQueries, settings } from '../state/settings.svelte'
import { parseTime } from '../state/time'
import { grafanaLink } from './grafana'
import type { Place } from './places'

export interface PaletteEntry {
  title: string
  kind: string
  /** Other words that find the entry. */
  synonyms?: string | undefined
  url?: string
  run?: () => void
}

const SHOWN_MAX = 40

const SYNONYMS: Partial<Record<PlaceName, string>> = {
  home: 'findings diagnosis services map',
  errors: 'exceptions issues stack traces',
  kubernetes: 'kubernetes nodes workloads',
  boards: 'boards grafana',
  slos: 'objectives error budgets burn rate',
}

/** Views inside pages: title, page, parameters, and other words that find the view. */
const VIEWS: [string, PlaceName, Changes, string?][] = [
  ['Firing alerts', 'alerts', { view: 'active' }],
  ['Alert rules', 'alerts', { view: 'all' }, 'recording'],
  ['New alert rule', 'alerts', { new: true }, 'create'],
  ['Silences', 'alerts', { view: 'silences' }, 'mute maintenance'],
  ['Routes', 'alerts', { view: 'routes' }, 'delivery notification policies'],
  ['Receivers', 'alerts', { view: 'receivers' }, 'delivery contact points slack email pagerduty webhook'],
  ['On call', 'alerts', { view: 'on-call' }, 'on-call oncall schedules escalation overrides'],
  ['Notifications', 'alerts', { view: 'notifications' }, 'delivery history'],
  ['Alert noise', 'alerts', { view: 'noise' }],
  ['Agents', 'server', { view: 'agents' }],
  ['Slow queries', 'server', { view: 'queries' }],
  ['Storage and cardinality', 'server', { view: 'space' }],
  ['Limits', 'server', { view: 'limits' }],
  ['Configuration', 'server', { view: 'config' }, 'settings'],
]

function pageEntries(places: Place[]): PaletteEntry[] {
  const views = VIEWS.filter(([, name]) => places.some((place) => place.name === name))
  return [
    ...places.map(({ title, name }) => ({ title, kind: 'page', synonyms: SYNONYMS[name], url: lastHref(name) })),
    ...views.map(([title, name, changes, synonyms]) => ({ title, kind: 'page', synonyms, url: href(name, changes) })),
  ]
}

/** The page of each service that has logs or spans, and the logs of those that have some. */
async function serviceEntries(signal: AbortSignal): Promise<PaletteEntry[]> {
  const [logged, traced] = await Promise.all([
    fetchLabelValues('service_name', route.range, '', signal).catch(() => []),
    fetchTagValues('resource.service.name', route.range, '', signal).catch(() => []),
  ])
  const names = [...new Set([...logged, ...traced.map(({ value }) => value)])]
  return [
    ...names.map((name) => ({ title: name, kind: 'service', url: href('service', { name }) })),
    ...logged.map((name) => ({
      title: name,
      kind: 'logs of service',
      url: href('logs', { q: `{service_name=${quoted(name)}}` }),
    })),
  ]
}

const ruleEntries = async (signal: AbortSignal): Promise<PaletteEntry[]> =>
  rulesOf(await fetchRules(signal)).map(({ rule, key }) => ({
    title: rule.name,
    kind: `${rule.type} rule`,
    url: href('alerts', { view: 'all', alert: key }),
  }))

/** Calls `update` with more entries as they arrive. Returns a function that ends it. */
export function loadEntries(places: Place[], update: (entries: PaletteEntry[]) => void): () => void {
  const controller = new AbortController()
  const { signal } = controller
  const entries: PaletteEntry[] = [
    ...pageEntries(places),
    { title: 'Light theme', kind: 'action', run: () => settings.setTheme('light') },
    { title: 'Dark theme', kind: 'action', run: () => settings.setTheme('dark') },
    { title: 'System theme', kind: 'action', run: () => settings.setTheme('auto') },
    { title: 'Times in UTC', kind: 'action', run: () => go({ tz: 'utc' }) },
    ...pastQueries().map(({ place, text }) => ({
      title: text,
      kind: `past query in ${place}`,
      url: href(places.find((one) => one.name === place)?.name ?? 'logs', { q: text }),
    })),
  ]
  const add = async (load: Promise<PaletteEntry[]>) => {
    try {
      entries.push(...(await load))
      if (!signal.aborted) update([...entries])
    } catch {
      // Without this kind of data the others remain.
    }
  }
  update([...entries])
  const { range } = route
  void add(serviceEntries(signal))
  if (places.some(({ name }) => name === 'alerts')) void add(ruleEntries(signal))
  void add(
    fetchMetricLabelValues('__name__', range, undefined, signal).then((names) =>
      names.map((name) => ({
        title: name,
        kind: 'metric',
        url: href('metrics', { q: queryFor(name, metricKind(name, undefined)) }),
      })),
    ),
  )
  void add(
    listDocuments('board', signal).then((boards) =>
      boards.map((board) => ({ title: board.title, kind: 'dashboard', url: href('boards', { board: board.name }) })),
    ),
  )
  void add(
    listDocuments('view', signal).then((views) =>
      views.map((view) => ({ title: view.title, kind: 'saved view', run: () => void openView(view.name) })),
    ),
  )
  return () => controller.abort()
}

/** A saved view is an address below `ui/`. */
export interface SavedView {
  title: string
  address: string
}

async function openView(name: string): Promise<void> {
  const { content } = await readDocument<SavedView>('view', name)
  open(`${serverPath}ui/${content.address}`)
}

/** Entries for a text that is itself an id, a time or an address. */
function pasted(text: string): PaletteEntry[] {
  if (/^[0-9a-f]{16}([0-9a-f]{16})?$/i.test(text)) {
    return [{ title: `Trace ${text}`, kind: 'open', url: href('traces', { id: text.toLowerCase() }) }]
  }
  const link = grafanaLink(text)
  if (link) return [{ title: `Query of the Grafana link`, kind: 'open', url: link }]
  const ms = /^\d{4}-\d\d-\d\d|^\d{10,19}$/.test(text) ? parseTime(text, Date.now(), false, route.utc) : undefined
  if (ms === undefined) return []
  const half = (route.range.endMs - route.range.startMs) / 2
  const times = { from: String(Math.round(ms - half)), to: String(Math.round(ms + half)) }
  return [{ title: `Move the range around ${text}`, kind: 'time', run: () => go(times) }]
}

/** A number, a mail address or a name with digits stands for something that happened, and not for a part of this page. */
const NAMES_SOMETHING = /^(?=\S*[\d@])\S{4,}$/

/** Entries that contain all words; those that begin with the text come first. */
export function findEntries(text: string, all: PaletteEntry[]): PaletteEntry[] {
  const wanted = text.trim().toLowerCase()
  const words = wanted.split(/\s+/).filter(Boolean)
  const rank = (entry: PaletteEntry) => {
    const title = entry.title.toLowerCase()
    return title.startsWith(wanted) ? 0 : title.includes(wanted) ? 1 : 2
  }
  const matching = all.filter((entry) => {
    const searched = `${entry.title} ${entry.kind} ${entry.synonyms ?? ''}`.toLowerCase()
    return words.every((word) => searched.includes(word))
  })
  const sorted = wanted ? matching.toSorted((a, b) => rank(a) - rank(b)) : matching
  if (words.length === 0) return sorted.slice(0, SHOWN_MAX)
  const q = text.trim()
  const follow = { title: `Follow “${q}” through all services`, kind: 'timeline', url: href('timeline', { q }) }
  const search = { title: `Search logs for “${q}”`, kind: 'logs', url: href('logs', { q }) }
  const named = pasted(q)
  const isFirst = named.length === 0 && NAMES_SOMETHING.test(q)
  return [...named, ...(isFirst ? [follow] : []), ...sorted.slice(0, SHOWN_MAX), search, ...(isFirst ? [] : [follow])]
}
