// The highest value of each measure of hosts, containers and programs.

import { fetchMetricLabelValues, fetchValues } from '../../api/prometheus'
import { seriesNames } from '../../api/series'
import type { TimeRange } from '../../state/time'
import { percentText, shortCount } from '../../state/units'
import { measuresOf, type Measure } from './measureList'

export interface Reading {
  title: string
  /** The query of all series. */
  query: string
  format: (value: number) => string
  /** The series with the highest value, that value, and the median of all series. */
  who: string
  highest: number
  median: number
  series: number
}

/** Series of a measure that are read. Of more, those with the highest values count. */
const SERIES_MAX = 500

async function read({ title, query, isShare }: Measure, atMs: number, signal: AbortSignal): Promise<Reading[]> {
  const found = await fetchValues(`topk(${SERIES_MAX}, ${query})`, atMs, { signal })
  const values = found.filter((one) => Number.isFinite(one.value)).toSorted((a, b) => b.value - a.value)
  const [top] = values
  if (!top) return []
  const who = seriesNames(values.map((one) => one.labels))[0] ?? ''
  const median = values[Math.floor(values.length / 2)]?.value ?? 0
  const format = isShare ? percentText : shortCount
  return [{ title, query, format, who, highest: top.value, median, series: values.length }]
}

/** Readings of all measures at the end of a range. */
export async function fetchReadings(range: TimeRange, signal: AbortSignal): Promise<Reading[]> {
  const names = new Set(await fetchMetricLabelValues('__name__', range, undefined, signal))
  return (await Promise.all(measuresOf(names).map((measure) => read(measure, range.endMs, signal)))).flat()
}
