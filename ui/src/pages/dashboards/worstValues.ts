// Charts that show the worst value of each step, so that a long range hides no outage or peak.

import { fetchOnGrid, joined } from '../../api/gridSeries'
import { expandRateInterval, fetchSteps } from '../../api/prometheus'
import type { MatrixEntry } from '../../api/series'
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
