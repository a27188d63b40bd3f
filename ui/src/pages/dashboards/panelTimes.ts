// The range that a panel shows, and the step of its queries.

import { SCRAPE_S, withRange } from '../../language/promql'
import { route } from '../../state/route.svelte'
import { niceStep, parseDuration, parseTime, type TimeRange } from '../../state/time'
import type { Panel, Target } from './model'
import { interpolate, type SignalKind, type Values } from './variables'

/** Points of a narrow panel, and of one whose points become bars or cells that need some width. */
const POINTS_MIN = 200
/** Widths count in such steps of pixels, so that a small change repeats no query. */
const WIDTH_STEP_PX = 100
const COARSE_PANELS = new Set(['barchart', 'heatmap', 'status-history'])
/** Most points at which a minimum interval is the step, unless the panel has its own limit. */
const POINTS_AT_MINIMUM = 1000
/** The server rejects queries with more than 11,000 points. */
const POINTS_MAX = 10_000

/** Times of a panel: `timeFrom` replaces a relative range of the dashboard, `timeShift` moves it back. */
export function panelRange(panel: Panel, range: TimeRange, values: Values): TimeRange {
  let { startMs, endMs } = range
  const [own, shift] = [panel.timeFrom, panel.timeShift].map((text) =>
    withRange(interpolate(text ?? '', values), (endMs - startMs) / 1000).trim(),
  )
  const moved = (text: string, ms: number, roundUp = false) => {
    const relative = (text.startsWith('now') ? text : `now-${text}`).replace('/Y', '/y')
    const found = parseTime(relative, ms, roundUp, route.zone)
    if (found === undefined || !/^now([-+]\d\w*)?(\/\w)?$/.test(relative.replace('.', '')))
      throw new Error(
        `The panel’s relative time or time shift “${text}” is not supported. Write it like 6h, 1M or 1d/d.`,
      )
    return found
  }
  if (own && route.isLiveRange) {
    if (route.to !== 'now') endMs = Date.now()
    startMs = moved(own, endMs)
  }
  if (!shift || shift === '0') return { startMs, endMs }
  // A rounded range ends at the last moment of its day, week or month.
  return {
    startMs: moved(shift, startMs),
    endMs: shift.includes('/') ? moved(shift, endMs - 1, true) - 1 : moved(shift, endMs),
  }
}

/** Seconds of an interval such as `>1m` or `$step`; 0 if there is none. */
export const intervalSeconds = (text: string | null | undefined, values: Values): number =>
  (parseDuration(interpolate(text ?? '', values).replace('>', '')) ?? 0) / 1000

/** The points for which a panel has room: one for each pixel. */
export const pointsAcross = ({ type }: Panel, widthPx: number): number =>
  COARSE_PANELS.has(type) ? POINTS_MIN : Math.max(POINTS_MIN, Math.round(widthPx / WIDTH_STEP_PX) * WIDTH_STEP_PX)

const pointsOf = ({ maxDataPoints }: Panel, otherwise: number): number =>
  Math.min(maxDataPoints || otherwise, POINTS_MAX)

/** Step of a panel whose queries name none. */
export const defaultStep = (panel: Panel, range: TimeRange, points = POINTS_MIN): number =>
  niceStep(range, pointsOf(panel, points))

/** Step of a query in seconds. Queries with a fixed window skip or repeat data unless they get the step that they name. */
export function stepOf(
  panel: Panel,
  target: Target,
  signal: SignalKind,
  range: TimeRange,
  values: Values,
  points = POINTS_MIN,
): { stepS: number; isStepNamed: boolean } {
  if (panel.trefoilValue === 'current' && target.instant && !target.range)
    return { stepS: SCRAPE_S, isStepNamed: false }
  const rangeS = (range.endMs - range.startMs) / 1000
  // The `step` of a Prometheus query is a leftover of old versions, which Grafana does not read either.
  const ownS = signal !== 'metrics' && typeof target.step === 'string' ? intervalSeconds(target.step, values) : 0
  if (ownS) return { stepS: Math.max(ownS, Math.ceil(rangeS / POINTS_MAX)), isStepNamed: true }
  const minS = intervalSeconds(target.interval, values) || intervalSeconds(panel.interval, values)
  const fits = minS >= 1 && rangeS / minS <= pointsOf(panel, Math.max(points, POINTS_AT_MINIMUM))
  if (fits) return { stepS: minS, isStepNamed: true }
  const floorS = signal === 'metrics' ? SCRAPE_S * (target.intervalFactor || 1) : 0
  return { stepS: Math.max(defaultStep(panel, range, points), minS || floorS), isStepNamed: false }
}

const PERIODS: Record<string, string> = { d: 'today', w: 'this week', M: 'this month', y: 'this year' }

/** Badge of a panel with a relative time. */
export function relativeText(timeFrom: string): string {
  const period = PERIODS[timeFrom.replace('now/', '')]
  return period ? `${period} so far` : `last ${timeFrom.replace(/^now[-/]/, '')}`
}
