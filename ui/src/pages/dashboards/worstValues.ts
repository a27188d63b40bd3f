// Charts that show the worst value of each step, so that a long range hides no outage or peak.

import { fetchOnGrid, joined } from '../../api/gridSeries'
import { expandRateInterval, fetchSteps } from '../../api/prometheus'
import type { Labels, MatrixEntry } from '../../api/series'
import { peakQuery, peakResolutionS, SCRAPE_S } from '../../language/promql'
import type { Grid } from '../../state/grid'
import type { TimeRange } from '../../state/time'
import type { Panel } from './model'
import type { PanelQuery } from './panelData'

/** Most evaluations of a query over its whole range. */
const CHECKS_MAX = 45_000

export interface Worst {
  kind: 'min' | 'max'
  /** Seconds between the values among which the worst is taken. */
  resolutionS: number
}

/** Undefined if the panel does not ask for worst values, or if its steps skip no sample. */
export function worstOf({ type, trefoilValue: kind }: Panel, range: TimeRange, stepS: number): Worst | undefined {
  if (type !== 'timeseries' || (kind !== 'min' && kind !== 'max') || stepS <= SCRAPE_S) return undefined
  // A minimum usually watches availability. That has few series, and a single failed scrape matters.
  const finestS = Math.ceil((range.endMs - range.startMs) / 1000 / CHECKS_MAX / SCRAPE_S) * SCRAPE_S
  return { kind, resolutionS: Math.min(peakResolutionS(stepS), kind === 'min' ? finestS : Infinity) }
}

/** Whether a chart's points are over a minute apart, and no window of its query grows to cover the time between them. */
export const skipsSamples = ({ type }: Panel, { signal, text }: PanelQuery, stepS: number): boolean =>
  ['timeseries', 'state-timeline', 'status-history'].includes(type) &&
  signal === 'metrics' &&
  stepS > 60 &&
  !['__interval', '__rate_interval'].some((name) => text.includes(name))

/** The worst value of each step, followed by the value at the end of the range, which is thus the same for every range. */
export async function fetchWorst(query: string, grid: Grid, worst: Worst, signal: AbortSignal): Promise<MatrixEntry[]> {
  const endMs = grid.steps.at(-1)?.endMs ?? grid.range.endMs
  const fixed = await expandRateInterval(query, grid.range, worst.resolutionS, signal)
  const within = (lengthMs: number) => peakQuery(fixed, Math.ceil(lengthMs / 1000), worst.kind, worst.resolutionS)
  const [steps, last] = await Promise.all([
    fetchOnGrid('promql', within, grid, { signal }),
    fetchSteps(query, { startMs: endMs, endMs }, SCRAPE_S, { signal }),
  ])
  for (const point of steps.flatMap(({ values = [] }) => values.slice(-1)))
    point[0] = Math.min(point[0], endMs / 1000 - 0.5)
  // A function over time drops the name of the metric.
  return joined([...steps, ...last.map(({ metric: { __name__: _, ...metric }, ...rest }) => ({ metric, ...rest }))])
}

/** Whether a chart would skip samples of a query, and shows peaks and dips instead. Those of stacked series do not add up. */
export const showsExtremes = (panel: Panel, query: PanelQuery, stepS: number): boolean =>
  panel.trefoilValue === 'extremes' &&
  panel.type === 'timeseries' &&
  (panel.fieldConfig?.defaults?.custom?.stacking?.mode ?? 'none') === 'none' &&
  skipsSamples(panel, query, stepS)

/** A function over time drops the name of the metric. */
const keyOf = ({ __name__: _, ...labels }: Labels) => JSON.stringify(Object.entries(labels).sort())

/**
 * Replaces a point by the extreme of its step that lies farthest from the line between it and the point before. A steady rise thus keeps
 * its values. The last point always does, and its extreme comes just before it.
 */
export function withExtremes(plain: MatrixEntry[], extremes: MatrixEntry[]): MatrixEntry[] {
  const bySeries = new Map<string, Map<number, string>[]>()
  for (const { metric, values } of extremes)
    bySeries.set(keyOf(metric), [...(bySeries.get(keyOf(metric)) ?? []), new Map(values)])
  return plain.map((entry) => {
    if (!entry.values) return entry
    const own = bySeries.get(keyOf(entry.metric)) ?? []
    const values = entry.values.flatMap(([time, text], at, all): [number, string][] => {
      const ends = [Number(text), Number(all[at - 1]?.[1] ?? text)]
      const excess = (value: string) => Math.max(Math.min(...ends) - Number(value), Number(value) - Math.max(...ends))
      const outside = own.map((byTime) => byTime.get(time) ?? text).filter((value) => excess(value) > 0)
      const [farthest] = outside.sort((a, b) => excess(b) - excess(a))
      const point: [number, string] = [time, text]
      if (farthest === undefined) return [point]
      return at === all.length - 1 ? [[time - 0.5, farthest], point] : [[time, farthest]]
    })
    return { ...entry, values }
  })
}

/** The minimum and the maximum of each step, as two entries for each series. */
export async function fetchExtremes(query: string, grid: Grid, signal: AbortSignal): Promise<MatrixEntry[]> {
  const resolutionS = peakResolutionS(grid.stepMs / 1000)
  const fetchKind = (kind: Worst['kind']) => {
    const within = (lengthMs: number) => peakQuery(query, Math.ceil(lengthMs / 1000), kind, resolutionS)
    return fetchOnGrid('promql', within, grid, { signal })
  }
  return (await Promise.all([fetchKind('min'), fetchKind('max')])).flat()
}
