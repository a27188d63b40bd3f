// Counts of the values of a panel by their size.

import { numberOf } from '../../../api/series'
import { cellColour } from '../display'
import { isNumber } from '../frames'
import type { Panel } from '../model'
import type { ShownColumn, ShownFrame } from '../settings'
import { fixed, valueFormat } from '../valueFormat'
import type { SingleValue } from './values'

const BUCKETS = 30
const BUCKETS_MAX = 1000

/** The next round size: 1, 2, 2.5, 4 or 5 times a power of ten. */
export function roundSize(size: number): number {
  const power = 10 ** Math.floor(Math.log10(size))
  return ([1, 2, 2.5, 4, 5, 10].find((step) => step * power >= size * 0.999_999) ?? 10) * power
}

function bar(name: string, count: number, column: ShownColumn): SingleValue {
  return { name, cell: count, text: fixed(count), colour: cellColour(count, column), history: [], column }
}

/** Makes one bar for each `le` of series that are buckets already, with the sum over all series and times. */
function bucketBars(panel: Panel, buckets: ShownColumn[], column: ShownColumn): SingleValue[] {
  const totals = new Map<number, number>()
  for (const { labels, values } of buckets) {
    const bound = numberOf(labels.le ?? '')
    totals.set(
      bound,
      values.filter(isNumber).reduce((a, b) => a + b, totals.get(bound) ?? 0),
    )
  }
  // The format `heatmap` has subtracted the lower buckets already.
  const isCumulative = !panel.targets?.some((target) => target.format === 'heatmap')
  const text = (bound: number) => valueFormat(column.settings.unit)(bound, column.settings.decimals ?? undefined)
  const sorted = [...totals].sort(([a], [b]) => a - b)
  return sorted.map(([bound, total], at) => {
    const below = sorted[at - 1]
    if (!below) return bar(`≤ ${text(bound)}`, total, column)
    const name = bound === Infinity ? `> ${text(below[0])}` : `${text(below[0])} – ${text(bound)}`
    return bar(name, Math.max(0, total - (isCumulative ? below[1] : 0)), column)
  })
}

export function histogramValues(panel: Panel, frames: ShownFrame[]): SingleValue[] {
  const columns = frames.flatMap((frame) => frame.columns.filter((column) => column.type === 'number'))
  const [column] = columns
  const cells = columns.flatMap(({ values }) => values.filter(isNumber))
  if (!column || cells.length === 0) return []
  if (columns.every(({ labels }) => labels.le)) return bucketBars(panel, columns, column)
  const least = cells.reduce((a, b) => Math.min(a, b))
  const most = cells.reduce((a, b) => Math.max(a, b))
  const wanted = Number(panel.options?.bucketSize) || roundSize((most - least) / BUCKETS || 1)
  const size = Math.max(wanted, (most - least) / BUCKETS_MAX)
  const offset = Number(panel.options?.bucketOffset) || 0
  const first = Math.floor((least - offset) / size)
  const counts = new Array<number>(Math.floor((most - offset) / size) - first + 1).fill(0)
  for (const cell of cells) {
    const at = Math.floor((cell - offset) / size) - first
    counts[at] = (counts[at] ?? 0) + 1
  }
  const format = valueFormat(column.settings.unit)
  const text = (at: number) => format((first + at) * size + offset, column.settings.decimals ?? undefined)
  return counts.map((count, at) => bar(`${text(at)} – ${text(at + 1)}`, count, column))
}
