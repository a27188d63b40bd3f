// Series of numbers over time, in the shape that charts need.

import type { TimeRange } from '../state/time'

export type Labels = Record<string, string>

export interface Series {
  labels: Labels
  /** One value for each time of the frame; null where the series has none. */
  values: (number | null)[]
}

export interface Frame {
  /** Unix seconds, ascending. */
  times: number[]
  series: Series[]
  /** Whether some values are the counts of native histograms. */
  hasHistograms?: boolean
}

export interface Histogram {
  sum: string
  count: string
  /** Each bucket has a code for which of its bounds are included, its lower and upper bound, and its count. */
  buckets?: [number, string, string, string][]
}

export interface MatrixEntry {
  metric: Labels
  values?: [number, string][]
  histograms?: [number, Histogram][]
}

export const numberOf = (text: string): number =>
  text === '+Inf' ? Infinity : text === '-Inf' ? -Infinity : Number(text)

/** Replaces the native histograms of a series by their counts. */
export function withCounts(entry: MatrixEntry): MatrixEntry {
  if (!entry.histograms) return entry
  const counts = entry.histograms.map(([time, { count }]): [number, string] => [time, count])
  return { metric: entry.metric, values: [...(entry.values ?? []), ...counts].sort((a, b) => a[0] - b[0]) }
}

/** Puts the series of a matrix on one axis with a point at each step. */
export function frameOf(matrix: MatrixEntry[], range: TimeRange, stepS: number): Frame {
  const entries = matrix.map(withCounts)
  let first = Infinity
  let last = -Infinity
  for (const { values = [] } of entries) {
    if (values.length === 0) continue
    first = Math.min(first, values[0]?.[0] ?? Infinity)
    last = Math.max(last, values.at(-1)?.[0] ?? -Infinity)
  }
  if (first > last) return { times: [range.startMs / 1000, range.endMs / 1000], series: [] }
  const before = Math.max(0, Math.floor((first - range.startMs / 1000) / stepS + 1e-6))
  const start = first - before * stepS
  const end = Math.max(last, range.endMs / 1000 - stepS)
  const length = Math.floor((end - start) / stepS + 1e-6) + 1
  const times = Array.from({ length }, (_, at) => start + at * stepS)
  const series = entries.map(({ metric, values: points = [] }) => {
    const values = new Array<number | null>(length).fill(null)
    for (const [time, text] of points) {
      const value = numberOf(text)
      values[Math.round((time - start) / stepS)] = Number.isFinite(value) ? value : null
    }
    return { labels: metric, values }
  })
  return { times, series, hasHistograms: matrix.some(({ histograms }) => histograms) }
}

/** Equal for equal labels, whatever their order. */
export const labelsKey = (labels: Labels): string => labelsText(Object.fromEntries(Object.entries(labels).sort()))

/** `{a="x", b="y"}`, with the metric's name before it. */
export function labelsText(labels: Labels): string {
  const { __name__: name = '', ...rest } = labels
  const pairs = Object.entries(rest).map(([key, value]) => `${key}=${JSON.stringify(value)}`)
  return pairs.length > 0 ? `${name}{${pairs.join(', ')}}` : name || '{}'
}

/** Short names of series: only the labels in which they differ. */
export function seriesNames(all: Labels[]): string[] {
  const names = new Set(all.flatMap((labels) => Object.keys(labels)))
  const differing = [...names].filter((name) => new Set(all.map((labels) => labels[name])).size > 1)
  return all.map((labels) => {
    const shown = all.length > 1 ? differing : Object.keys(labels).filter((name) => name !== '__name__')
    const values = shown.map((name) => labels[name]).filter((value) => value !== undefined && value !== '')
    return values.length > 0 ? values.join(' · ') : labelsText(labels)
  })
}
