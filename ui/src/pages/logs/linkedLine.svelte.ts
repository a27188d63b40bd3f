// Shows the line that the address names, however far down the result it is.

import { untrack } from 'svelte'
import { findLine, millisecondOf } from '../../api/lineId'
import { fetchLines, type Line } from '../../api/loki'
import { notice } from '../../state/notice.svelte'
import { go, route } from '../../state/route.svelte'
import type { LineLoader, LineQuestion } from './lines.svelte'

/** Lines that stay above the linked one when the range is shortened. */
const LINES_ABOVE = 100

/** Shortens the range so that the result begins a little before `ms`. */
async function beginNear(
  ms: number,
  { query, range, forward, partial }: LineQuestion,
  signal: AbortSignal,
): Promise<void> {
  const above = forward ? { ...range, endMs: ms } : { ...range, startMs: ms + 1 }
  if (above.startMs >= above.endMs) return
  const { lines } = await fetchLines(query, above, { limit: LINES_ABOVE, forward: !forward, partial, signal })
  const farthest = lines[LINES_ABOVE - 1]
  if (!farthest) return
  // The millisecond of the farthest line is left out, because it can have any number of lines.
  const farthestMs = millisecondOf(farthest.ns)
  const [from, to] = forward ? [farthestMs + 1, range.endMs] : [range.startMs, farthestMs]
  go({ from: Math.round(from), to: Math.round(to) }, { replace: true })
  notice.show('The time range was shortened to show the linked line.')
}

/** Must be called while a component is created. Calls `show` once for each linked line, when it is loaded. */
export function followLinkedLine(loader: LineLoader, show: (line: Line) => void): void {
  /** The id for which nothing is left to do, and the one for which the range was looked at. */
  let [settledId, narrowedId] = ['', '']
  let isNarrowing = $state(false)

  $effect(() => {
    const [id, lines] = [route.get('open'), loader.lines]
    if (!id || id === settledId || isNarrowing || !loader.isCurrent || loader.isLoadingMore) return
    untrack(() => {
      const [asked, line] = [loader.question, findLine(lines, id)]
      if (!asked) return
      const ms = millisecondOf(id)
      const lastMs = millisecondOf(lines.at(-1)?.ns ?? '')
      const isAhead = asked.forward ? lastMs <= ms && ms < asked.range.endMs : asked.range.startMs <= ms && ms <= lastMs
      if (line || !isAhead || !loader.hasMore || loader.moreError) {
        settledId = id
        if (line) show(line)
        else notice.show(loader.moreError?.message ?? 'The linked line is not in this result.')
      } else if (narrowedId === id) {
        void loader.more()
      } else {
        narrowedId = id
        isNarrowing = true
        // After a failure, the line is looked for page by page.
        void beginNear(ms, asked, asked.signal)
          .catch(() => undefined)
          .then(() => (isNarrowing = false))
      }
    })
  })
}
