// The lines of a stream around one of them, page after page in both directions.

import { asApiError, type ApiError } from '../../api/client'
import { findLine, millisecondOf, withIds } from '../../api/lineId'
import { fetchLines, type Line } from '../../api/loki'
import { isSorted } from '../../language/resultKind'
import { quoted } from '../../language/tokens'
import type { TimeRange } from '../../state/time'
import { LINES_MAX } from './lines.svelte'

const PAGE = 100
/** The server's default limit on the lines of a query. */
const PAGE_MAX = 5000
/** Time on each side of the line in which its neighbours are looked for. */
const REACH_MS = 86_400_000

export type Side = 'newer' | 'older'

const selectorOf = ({ labels }: Line): string =>
  `{${Object.entries(labels)
    .map(([name, value]) => `${name}=${quoted(value)}`)
    .join(', ')}}`

/** The stored line behind a line of a result. A stage may have rewritten its text, and then only time and metadata are left. */
function storedLine(lines: Line[], wanted: Line, copy: number): Line | undefined {
  const isAlike = ({ ns, metadata }: Line) =>
    ns === wanted.ns && Object.entries(wanted.metadata).every(([name, value]) => metadata[name] === value)
  const alike = lines.filter(isAlike)
  const equal = alike.filter(({ text }) => text === wanted.text)
  return equal[copy] ?? equal[0] ?? (alike.length === 1 ? alike[0] : undefined)
}

export class LineContext {
  /** Newest first. */
  lines = $state.raw<Line[]>([])
  /** The line whose context this is; undefined if it cannot be told from others of its time. */
  marked = $state.raw<Line | undefined>()
  selector = $state('')
  loading = $state(true)
  error = $state.raw<ApiError | undefined>()
  /** Where each side continues; undefined at its end. */
  cursors = $state<Record<Side, string | undefined>>({ newer: 'start', older: 'start' })
  readonly #ms: number
  readonly #counts = new Map<string, number>()
  readonly #closing = new AbortController()

  /** `id` names a line in the result of `query`. */
  constructor(query: string, id: string) {
    this.#ms = millisecondOf(id)
    void this.#run(() => this.#begin(query, id))
  }

  async #run(work: () => Promise<void>): Promise<void> {
    try {
      await work()
    } catch (error) {
      if (!this.#closing.signal.aborted) this.error = asApiError(error)
    }
    this.loading = false
  }

  /** All lines of a query in the millisecond of the line. The server's own context has no position within one timestamp. */
  async #simultaneous(query: string, counts?: Map<string, number>): Promise<Line[]> {
    const range = { startMs: this.#ms, endMs: this.#ms + 1 }
    const options = { limit: PAGE_MAX, forward: true, sorted: isSorted(query), signal: this.#closing.signal }
    const lines: Line[] = []
    for (let cursor: string | undefined = 'start'; cursor !== undefined && lines.length < LINES_MAX;) {
      const page = await fetchLines(query, range, { ...options, cursor, urgent: true })
      lines.push(...page.lines)
      cursor = page.cursor
    }
    return withIds(lines, counts)
  }

  async #page(side: Side): Promise<Line[]> {
    const forward = side === 'newer'
    const range: TimeRange = forward
      ? { startMs: this.#ms + 1, endMs: this.#ms + REACH_MS }
      : { startMs: this.#ms - REACH_MS, endMs: this.#ms }
    const options = { limit: PAGE, forward, cursor: this.cursors[side], signal: this.#closing.signal, urgent: true }
    const { lines, cursor } = await fetchLines(this.selector, range, options)
    this.cursors[side] = cursor
    withIds(lines, this.#counts)
    return forward ? lines.reverse() : lines
  }

  async #begin(query: string, id: string): Promise<void> {
    const found = Number.isFinite(this.#ms) ? findLine(await this.#simultaneous(query), id) : undefined
    if (!found) throw new Error('The line is not in the result of this query.')
    this.selector = selectorOf(found)
    const [newer, own, older] = await Promise.all([
      this.#page('newer'),
      this.#simultaneous(this.selector, this.#counts),
      this.#page('older'),
    ])
    this.marked = storedLine(own, found, Number(found.id.split('.')[1] ?? 0))
    this.lines = [...newer, ...own.reverse(), ...older]
  }

  /** The line to begin reading at. */
  get middle(): Line | undefined {
    return this.marked ?? this.lines.find(({ ns }) => millisecondOf(ns) === this.#ms)
  }

  async more(side: Side): Promise<void> {
    if (this.loading || this.cursors[side] === undefined) return
    this.loading = true
    this.error = undefined
    await this.#run(async () => {
      const page = await this.#page(side)
      this.lines = side === 'newer' ? [...page, ...this.lines] : [...this.lines, ...page]
    })
  }

  close(): void {
    this.#closing.abort()
  }
}
