// The times at which a chart evaluates its queries. They are the same for all signals.

import type { TimeRange } from './time'
import { fromWallClock, offsetMs, type Zone } from './zone'

const HOUR_MS = 3_600_000

export interface Step {
  /** The time of the step's value, which covers the time since the step before. */
  endMs: number
  /** Differs from that of the grid when clocks change, and at the end of the range. */
  lengthMs: number
}

export interface Grid {
  range: TimeRange
  zone: Zone
  stepMs: number
  steps: Step[]
}

/** Steps that end at round times of the zone's clock, so that repeated queries agree, and a last one that ends with the range. */
export function gridOf(range: TimeRange, stepS: number, zone: Zone): Grid {
  const stepMs = Math.max(1, Math.round(stepS * 1000))
  // Windows in queries have whole seconds.
  const lastMs = Math.ceil(range.endMs / 1000) * 1000
  const lastOffsetMs = offsetMs(lastMs, zone)
  // Clocks change by an hour, so only longer steps leave their round times.
  const followsClock = stepMs > HOUR_MS
  const timeOf = (index: number) => (followsClock ? fromWallClock(index * stepMs, zone) : index * stepMs - lastOffsetMs)
  let index = Math.floor((range.startMs + lastOffsetMs) / stepMs) - 2
  while (timeOf(index + 1) < range.startMs) index += 1
  const steps: Step[] = []
  for (let beforeMs = timeOf(index); beforeMs < lastMs;) {
    const endMs = Math.min(lastMs, timeOf(++index))
    steps.push({ endMs, lengthMs: endMs - beforeMs })
    beforeMs = endMs
  }
  return { range, zone, stepMs, steps }
}

/** The same steps at an earlier time, for a comparison point by point. */
export const earlierGrid = (grid: Grid, shiftMs: number): Grid => ({
  ...grid,
  range: { startMs: grid.range.startMs - shiftMs, endMs: grid.range.endMs - shiftMs },
  steps: grid.steps.map((step) => ({ ...step, endMs: step.endMs - shiftMs })),
})

/** Consecutive steps of one length, which one request can evaluate. */
export interface Run {
  firstMs: number
  lastMs: number
  lengthMs: number
}

export function runsOf({ steps }: Grid): Run[] {
  const runs: Run[] = []
  for (const { endMs, lengthMs } of steps) {
    const run = runs.at(-1)
    if (run?.lengthMs === lengthMs) run.lastMs = endMs
    else runs.push({ firstMs: endMs, lastMs: endMs, lengthMs })
  }
  return runs
}
