// The numbers behind a chart: stacks, single points, and the labels of the axis of values.

import type { ChartSeries } from './chartOptions'

/** Adds up the series from zero, upwards and downwards; the first lies next to zero. A gap stays a gap, and adds nothing. */
export function stackedValues(series: ChartSeries[]): (number | null)[][] {
  const [above, below]: [number[], number[]] = [[], []]
  return series.map((one) => {
    if (one.isApart || one.hidden) return one.values
    const sums = one.isNegative ? below : above
    return one.values.map((value, at) => (value === null ? null : (sums[at] = (sums[at] ?? 0) + value)))
  })
}

/** Positions of the values between two gaps, which no line would show. */
export function isolatedPoints(values: ArrayLike<number | null | undefined>): number[] {
  const has = (at: number) => typeof values[at] === 'number'
  return Array.from({ length: values.length }, (_, at) => at).filter((at) => has(at) && !has(at - 1) && !has(at + 1))
}

/** `1.50 s` as `1.5 s`: ticks are round. */
const trimmed = (text: string) => text.replace(/(\.\d*?)0+(?!\d)/, '$1').replace(/\.(?!\d)/, '')

/** Removes the errors of floating point from a round number. */
const round = (value: number) => Number(value.toPrecision(13))

const isDistinct = (labels: string[]) => new Set(labels).size === labels.length

/** Labels like that of `anchor` with all digits; undefined unless it shows the value times a power of ten, as `99.9 %` and `1.2k` do. */
function withAllDigits(ticks: number[], anchor: number, label: string): string[] | undefined {
  const [, before = '', digits = '', after = ''] = /^([^\d-]*)(-?\d+(?:\.\d+)?)(\D*)$/.exec(label) ?? []
  const ratio = Number(digits) / anchor
  const scale = 10 ** Math.round(Math.log10(ratio))
  return Math.abs(ratio / scale - 1) < 0.006 ? ticks.map((tick) => before + round(tick * scale) + after) : undefined
}

/** Labels that differ also for a nearly constant series: with more digits, or else as distances from the lowest tick. */
export function tickLabels(ticks: number[], format: (value: number) => string): string[] {
  const labels = ticks.map((tick) => trimmed(format(tick)))
  if (isDistinct(labels)) return labels
  const [anchor = 0, label = ''] = [ticks[0], labels[0]]
  const distances = ticks.map((tick) => (tick === anchor ? label : '+' + trimmed(format(tick - anchor))))
  return withAllDigits(ticks, anchor, label) ?? (isDistinct(distances) ? distances : ticks.map(round).map(String))
}
