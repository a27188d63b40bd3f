// The charts of the built-in dashboard, from the figures that each node keeps.

import type { NodeHistory } from '../../api/administration'
import { bytesText, rateText, threeDigits } from '../../state/units'

const STEP_S = 60
const DAY_S = 86_400

export interface Figure {
  title: string
  /** Names in the API. The chart has their sum. */
  names: string[]
  isCounter: boolean
  format: (value: number) => string
}

const rate = (title: string, ...names: string[]): Figure => ({ title, names, isCounter: true, format: rateText })
const size = (title: string, name: string): Figure => ({ title, names: [name], isCounter: false, format: bytesText })

export const FIGURES: Figure[] = [
  rate('Log lines', 'lines'),
  rate('Metric samples', 'samples'),
  rate('Spans', 'spans'),
  rate('Rejected lines, samples and spans', 'rejected_lines', 'rejected_samples', 'rejected_spans'),
  rate('Requests', 'requests'),
  rate('Failed requests', 'failed_requests'),
  rate('Requests to the bucket', 'bucket_requests'),
  rate('Failed requests to the bucket', 'failed_bucket_requests'),
  { ...rate('CPU cores', 'cpu_seconds'), format: threeDigits },
  size('Memory', 'memory_bytes'),
  size('Unflushed data in memory', 'unflushed_bytes'),
  size('Free disk space', 'disk_free_bytes'),
  size('Stored in blocks', 'stored_bytes'),
]

const minuteOf = (time: number) => Math.floor(time / STEP_S) * STEP_S

/** The minutes from the first reading of any node to the last, in Unix seconds, for a day at most. */
export function minutesOf(nodes: NodeHistory[]): number[] {
  const ends = nodes.flatMap(({ times }) => [...times.slice(0, 1), ...times.slice(-1)]).map(minuteOf)
  if (ends.length === 0) return []
  const last = Math.max(...ends)
  const first = Math.max(Math.min(...ends), last - DAY_S)
  return Array.from({ length: (last - first) / STEP_S + 1 }, (_, at) => first + at * STEP_S)
}

/** The values of `figure` on one node in `minutes`; for a counter, its growth per second. */
export function valuesOf({ times, values }: NodeHistory, figure: Figure, minutes: number[]): (number | null)[] {
  const total = (at: number) => figure.names.reduce((sum, name) => sum + (values[name]?.[at] ?? 0), 0)
  const byMinute = new Map<number, number>()
  for (const [at, time] of times.entries()) {
    const before = times[at - 1]
    if (figure.isCounter && before !== undefined)
      byMinute.set(minuteOf(time), Math.max(0, total(at) - total(at - 1)) / (time - before))
    if (!figure.isCounter && figure.names.some((name) => typeof values[name]?.[at] === 'number'))
      byMinute.set(minuteOf(time), total(at))
  }
  return minutes.map((minute) => byMinute.get(minute) ?? null)
}
