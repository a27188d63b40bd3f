// The search of the palette, and the entries that are made from what was typed or pasted.

import type { IconName } from '../components/Icon.svelte'
import { loadPart } from '../state/parts'
import { go, href, open, route } from '../state/route.svelte'
import { parseTime } from '../state/time'
import { grafanaLink } from './grafana'

export interface PaletteEntry {
  title: string
  kind: string
  icon: IconName
  /** A second line. */
  detail?: string
  /** Other words that find the entry. */
  synonyms?: string | undefined
  url?: string
  run?: () => void
}

export type EntrySearch = (text: string) => PaletteEntry[]

const SHOWN_MAX = 40
/** Entries that stay above the sections of the manual. */
const LEADING_MAX = 6

/** Request ids look like trace ids, so an id without a trace leads to its lines. */
async function openId(id: string): Promise<void> {
  const tempo = await loadPart(() => import('../api/tempo'))
  const trace = await tempo?.fetchTrace(id).catch(() => undefined)
  open(trace ? href('traces', { id }) : href('logs', { q: id }))
}

/** Entries for a text that is itself an id, a time or an address. */
function pasted(text: string): PaletteEntry[] {
  if (/^[0-9a-f]{16}([0-9a-f]{16})?$/i.test(text)) {
    const run = () => void openId(text.toLowerCase())
    return [{ title: `Trace or lines of ${text}`, kind: 'open', icon: 'traces', run }]
  }
  const link = grafanaLink(text)
  if (link) return [{ title: `Open the query of the Grafana link`, kind: 'open', icon: 'link', url: link }]
  const ms = /^\d{4}-\d\d-\d\d|^\d{10,19}$/.test(text) ? parseTime(text, Date.now(), false, route.zone) : undefined
  if (ms === undefined) return []
  const half = (route.range.endMs - route.range.startMs) / 2
  const times = { from: String(Math.round(ms - half)), to: String(Math.round(ms + half)) }
  return [{ title: `Centre the time range on ${text}`, kind: 'time', icon: 'clock', run: () => go(times) }]
}

/** A number, a mail address or a name with digits stands for something that happened, and not for a part of this page. */
const NAMES_SOMETHING = /^(?=\S*[\d@])\S{4,}$/

/**
 * Entries that contain all words; those that begin with the text come first. The `guides` arrive late, so they do not take the
 * first places, except in the manual.
 */
export function findEntries(text: string, all: PaletteEntry[], guides: PaletteEntry[] = []): PaletteEntry[] {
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
  // An id that was copied from a sentence may end with its full stop.
  const q = text.trim().replace(/^(?=.*[\d@])(\S*[\w-]{4})[.,;]$/, '$1')
  const follow: PaletteEntry = {
    title: `Follow “${q}” through all services`,
    kind: 'timeline',
    icon: 'traces',
    url: href('timeline', { q }),
  }
  const search: PaletteEntry = { title: `Search logs for “${q}”`, kind: 'logs', icon: 'logs', url: href('logs', { q }) }
  const named = pasted(q)
  // A long number can be read as a time or a trace id, but is more often an order number.
  if (/^[1-9]\d{9,18}$/.test(q)) return [follow, ...named, ...sorted.slice(0, SHOWN_MAX), search]
  const isFirst = named.length === 0 && NAMES_SOMETHING.test(q)
  const entries = [
    ...named,
    ...(isFirst ? [follow] : []),
    ...sorted.slice(0, SHOWN_MAX),
    search,
    ...(isFirst ? [] : [follow]),
  ]
  return entries.toSpliced(route.page === 'manual' ? 0 : LEADING_MAX, 0, ...guides)
}
