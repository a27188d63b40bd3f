// Counts of a heat map: buckets that the query gives, or those of the values of series.

import type { HeatmapData } from '../../../components/chartOptions'
import { isNumber, timesOf } from '../frames'
import type { Panel } from '../model'
import type { ShownFrame } from '../settings'
import { roundSize } from './histogram'

/** Rows for the values of series, and columns over the range. */
const ROWS = 20
const COLUMNS_MAX = 60

interface Point {
  ms: number
  value: number
}

/** Counts the values of all series by their size and time. */
function counted(points: Point[]): HeatmapData {
  if (points.length === 0) return { times: [], bounds: [], counts: [] }
  const values = points.map(({ value }) => value)
  const moments = [...new Set(points.map(({ ms }) => ms))].sort((a, b) => a - b)
  const [least, most] = [values.reduce((a, b) => Math.min(a, b)), values.reduce((a, b) => Math.max(a, b))]
  const size = roundSize((most - least) / ROWS || 1)
  const first = Math.floor(least / size)
  const rows = Math.floor(most / size) - first + 1
  const every = Math.ceil(moments.length / COLUMNS_MAX)
  const times = moments.filter((_, at) => at % every === 0)
  const placeOf = new Map(moments.map((ms, at) => [ms, Math.floor(at / every)]))
  const counts = Array.from({ length: rows }, () => new Array<number>(times.length).fill(0))
  for (const { ms, value } of points) {
    const row = counts[Math.floor(value / size) - first]
    const column = placeOf.get(ms) ?? 0
    if (row) row[column] = (row[column] ?? 0) + 1
  }
  return { times: times.map((ms) => ms / 1000), bounds: counts.map((_, at) => (first + at + 1) * size), counts }
}

export function heatmapData(panel: Panel, frames: ShownFrame[]): HeatmapData {
  const series = frames.flatMap((frame) => {
    const times = timesOf(frame)?.values ?? []
    return frame.columns
      .filter((column) => column.type === 'number')
      .map((column) => ({
        bound: Number((column.labels.le ?? column.title).replace('+Inf', 'Infinity')),
        points: column.values.flatMap((value, at): Point[] => {
          const ms = times[at] ?? null
          return isNumber(ms) && isNumber(value) ? [{ ms, value }] : []
        }),
      }))
  })
  const buckets = series.filter(({ bound }) => !Number.isNaN(bound)).sort((a, b) => a.bound - b.bound)
  if (panel.options?.calculate === true || buckets.length === 0) return counted(series.flatMap(({ points }) => points))
  // Queries that count each bucket with all smaller ones say so by their format.
  const isCumulated = !panel.targets?.some((target) => target.format === 'heatmap')
  const rows = buckets.map(({ points }) => new Map(points.map(({ ms, value }) => [ms, value])))
  const times = [...new Set(rows.flatMap((row) => [...row.keys()]))].sort((a, b) => a - b)
  const counts = rows.map((row, at) =>
    times.map((ms) => Math.max(0, (row.get(ms) ?? 0) - (isCumulated ? (rows[at - 1]?.get(ms) ?? 0) : 0))),
  )
  return { times: times.map((ms) => ms / 1000), bounds: buckets.map(({ bound }) => bound), counts }
}
