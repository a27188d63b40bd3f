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

/** Series of a measure that are fetched. For more, the server computes the median and the count. */
const SERIES_MAX = 500
/** Time before the end of the range in which a metric must have samples. */
const LOOKBACK_MS = 300_000

async function read({ title, query, isShare }: Measure, atMs: number, signal: AbortSignal): Promise<Reading[]> {
  const found = await fetchValues(`topk(${SERIES_MAX}, ${query})`, atMs, { signal })
  const values = found.filter((one) => Number.isFinite(one.value)).toSorted((a, b) => b.value - a.value)
  const [top] = values
  if (!top) return []
  const who = seriesNames(values.map((one) => one.labels))[0] ?? ''
  const ofAll = async (text: string) => (await fetchValues(text, atMs, { signal }))[0]?.value ?? 0
  const finite = `(${query}) > -Inf < Inf`
  const [median, series] =
    found.length < SERIES_MAX
      ? [values[Math.floor(values.length / 2)]?.value ?? 0, values.length]
      : await Promise.all([ofAll(`quantile(0.5, ${finite})`), ofAll(`count(${finite})`)])
  const format = isShare ? percentText : shortCount
  return [{ title, query, format, who, highest: top.value, median, series }]
}

/** Readings of all measures at the end of a range. */
export async function fetchReadings({ endMs }: TimeRange, signal: AbortSignal): Promise<Reading[]> {
  const names = await fetchMetricLabelValues('__name__', { startMs: endMs - LOOKBACK_MS, endMs }, undefined, signal)
  return (await Promise.all(measuresOf(new Set(names)).map((measure) => read(measure, endMs, signal)))).flat()
}
