// The lines of the present answer, page after page.

import { untrack } from 'svelte'
import { asApiError, type ApiError } from '../../api/client'
import { withIds } from '../../api/lineId'
import { fetchLines, type Line, type LinePage } from '../../api/loki'
import { query, type Query } from '../../api/query.svelte'
import { isSorted } from '../../language/resultKind'
import type { TimeRange } from '../../state/time'
import { fullCount } from '../../state/units'

const FIRST_PAGE = 500
/** A sorted answer has only one page. */
const SORTED_PAGE = 1000
const PAGE_MAX = 5000
/** Most lines that the browser holds. */
export const LINES_MAX = 50_000

export interface LineQuestion {
  query: string
  range: TimeRange
  forward: boolean
  /** Answer as far as the limits allow. */
  partial: boolean
}

export class LineLoader {
  lines = $state.raw<Line[]>([])
  isLoadingMore = $state(false)
  moreError = $state.raw<ApiError | undefined>()
  readonly first: Query<LinePage>
  #shownPage = $state.raw<LinePage | undefined>()
  #cursor = $state<string | undefined>()
  /** The query with the signal of its first page, which ends the later pages, too. */
  #question: (LineQuestion & { signal: AbortSignal }) | undefined
  /** Numbers of the copies of each loaded line. */
  #counts = new Map<string, number>()

  /** `question` returns undefined when no lines are asked for. */
  constructor(question: () => LineQuestion | undefined) {
    this.first = query((signal) => {
      const asked = question()
      if (!asked) return undefined
      this.#question = { ...asked, signal }
      const sorted = isSorted(asked.query)
      const options = {
        ...asked,
        sorted,
        signal,
        urgent: true,
        limit: sorted ? SORTED_PAGE : FIRST_PAGE,
        cursor: 'start',
      }
      return fetchLines(asked.query, asked.range, options)
    })
    $effect(() => {
      const page = this.first.data
      untrack(() => {
        this.#counts = new Map()
        this.lines = withIds(page?.lines ?? [], this.#counts)
        this.#cursor = page?.cursor
        this.#shownPage = page
        this.moreError = undefined
      })
    })
  }

  /** The question of the present lines. */
  get question(): (LineQuestion & { signal: AbortSignal }) | undefined {
    return this.#question
  }

  /** Whether `lines` answers the present question. */
  get isCurrent(): boolean {
    const { data, loading, error } = this.first
    return data !== undefined && data === this.#shownPage && !loading && !error
  }

  get hasMore(): boolean {
    return this.#cursor !== undefined && this.lines.length < LINES_MAX
  }

  /** Whether the query may have more lines than the loaded ones, even if no more can be loaded. */
  get isCut(): boolean {
    const [count, text] = [this.lines.length, this.#question?.query ?? '']
    return this.#cursor !== undefined || (isSorted(text) && count >= SORTED_PAGE)
  }

  async more(): Promise<void> {
    const [asked, cursor, before] = [this.#question, this.#cursor, this.lines]
    if (!asked || cursor === undefined || this.isLoadingMore || before.length >= LINES_MAX || this.moreError) return
    this.isLoadingMore = true
    try {
      const limit = Math.min(PAGE_MAX, Math.max(FIRST_PAGE, before.length), LINES_MAX - before.length)
      const page = await fetchLines(asked.query, asked.range, { ...asked, limit, cursor, urgent: true })
      // A new query may have started meanwhile.
      if (this.lines !== before) return
      this.lines = [...before, ...withIds(page.lines, this.#counts)]
      this.#cursor = page.cursor
    } catch (error) {
      if (!asked.signal.aborted) this.moreError = asApiError(error)
    } finally {
      this.isLoadingMore = false
    }
  }
}

/** Reads all lines of a query, up to `max`, and reports how many there are so far. `cut` explains why lines may be missing. */
export async function allLines(
  asked: LineQuestion & { describe: boolean },
  max: number,
  progress: (count: number) => void,
  signal: AbortSignal,
): Promise<{ lines: Line[]; cut?: string }> {
  const lines: Line[] = []
  let cursor: string | undefined = 'start'
  while (cursor !== undefined && lines.length < max) {
    const page: LinePage = await fetchLines(asked.query, asked.range, {
      ...asked,
      limit: PAGE_MAX,
      cursor,
      signal,
      sorted: isSorted(asked.query),
    })
    lines.push(...page.lines)
    cursor = page.cursor
    progress(lines.length)
  }
  const start = `The file has only the first ${fullCount(lines.length)} lines`
  if (cursor !== undefined) return { lines, cut: `${start}. Choose a shorter range, or use trefoil export` }
  if (isSorted(asked.query) && lines.length >= PAGE_MAX) {
    return { lines, cut: `${start}, the limit for sort by and distinct. Remove that stage, or narrow the query` }
  }
  return { lines }
}
