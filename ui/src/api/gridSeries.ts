// Evaluates a query of any signal at the steps of a grid, although each API has its own idea of steps.

import type { Language } from '../language/joins'
import { withIntervals, withRange } from '../language/promql'
import { isTotal, withFixedEnds, withStepWindows } from '../language/windows'
import { runsOf, type Grid, type Run } from '../state/grid'
import { fetchLogSeries, fetchLogValues } from './loki'
import { fetchSteps, POINTS_MAX, type MetricOptions } from './prometheus'
import { numberOf, withCounts, type Frame, type Labels, type MatrixEntry } from './series'
import { fetchSpanSeries, fetchSpanValues } from './tempo'

export interface GridOptions extends MetricOptions {
  /** Gives the last step a whole window, for readers of the last value alone. Sums over the steps would count some data twice. */
  hasWholeEnd?: boolean
  /** Whether the query's author chose the step, so that a fixed window of that length means one step. */
  isStepNamed?: boolean
}

type RunReader = (
  query: string,
  run: Run,
  windowMs: number,
  grid: Grid,
  options: MetricOptions,
) => Promise<MatrixEntry[]>

const rangeSeconds = ({ range }: Grid) => (range.endMs - range.startMs) / 1000
const commonDivisor = (a: number, b: number): number => (b === 0 ? a : commonDivisor(b, a % b))
const isWithin = ({ firstMs, lastMs, lengthMs }: Run, timeS: number): boolean => {
  const ms = Math.round(timeS * 1000)
  return firstMs <= ms && ms <= lastMs && (ms - firstMs) % lengthMs === 0
}

const entriesAt = (ms: number, found: { labels: Labels; value: number }[]): MatrixEntry[] =>
  found.map(({ labels, value }) => ({ metric: labels, values: [[ms / 1000, String(value)]] }))

const readMetrics: RunReader = (query, { firstMs, lastMs, lengthMs }, windowMs, grid, options) => {
  const text = withFixedEnds(withRange(query, rangeSeconds(grid)), grid.range)
  const stepMs = firstMs === lastMs ? windowMs : lengthMs
  return fetchSteps(text, { startMs: firstMs, endMs: lastMs }, stepMs / 1000, options)
}

/** Loki's API moves steps to their multiples in UTC. Steps in between are picked from a finer grid that contains them. */
const readLogs: RunReader = async (query, run, windowMs, grid, options) => {
  const text = withIntervals(query, windowMs / 1000, rangeSeconds(grid))
  if (run.firstMs === run.lastMs) return entriesAt(run.lastMs, await fetchLogValues(text, run.lastMs, options))
  const fineMs = commonDivisor(run.lengthMs, Math.abs(run.firstMs))
  const parts: Promise<{ entries: MatrixEntry[] }>[] = []
  for (let startMs = run.firstMs; startMs <= run.lastMs; startMs += (POINTS_MAX + 1) * fineMs) {
    const endMs = Math.min(run.lastMs, startMs + POINTS_MAX * fineMs)
    parts.push(fetchLogSeries(text, { startMs, endMs }, fineMs, options))
  }
  return (await Promise.all(parts))
    .flatMap(({ entries }) => entries)
    .map(({ metric, values = [] }) => ({ metric, values: values.filter(([time]) => isWithin(run, time)) }))
}

/** Tempo's API has no window but the step. */
const readSpans: RunReader = async (query, run, windowMs, grid, options) => {
  const { firstMs, lastMs, lengthMs } = run
  const text = withIntervals(query, windowMs / 1000, rangeSeconds(grid))
  if (firstMs === lastMs)
    return entriesAt(lastMs, await fetchSpanValues(text, { startMs: lastMs - windowMs, endMs: lastMs }, options))
  const range = { startMs: firstMs, endMs: lastMs }
  const { times, series } = await fetchSpanSeries(text, range, lengthMs / 1000, { ...options, align: false })
  return series.map(({ labels, values }) => ({
    metric: labels,
    values: times.flatMap((time, at): [number, string][] =>
      values[at] !== null && isWithin(run, time) ? [[time, String(values[at])]] : [],
    ),
  }))
}

const READERS: Record<Language, RunReader> = { promql: readMetrics, logql: readLogs, traceql: readSpans }

/** Joins the parts of each series, which come in the order of their times. */
export function joined(parts: MatrixEntry[]): MatrixEntry[] {
  const byLabels = new Map<string, MatrixEntry>()
  for (const { metric, values = [], histograms } of parts) {
    if (values.length === 0 && !histograms) continue
    const key = JSON.stringify(Object.entries(metric).sort())
    const known = byLabels.get(key)
    const entry = { ...known, metric, values: [...(known?.values ?? []), ...values] }
    byLabels.set(key, histograms ? { ...entry, histograms: [...(known?.histograms ?? []), ...histograms] } : entry)
  }
  return [...byLabels.values()]
}

/** The points of a query. A total covers exactly its step, and any other value has the same window at every step. */
export async function fetchOnGrid(
  language: Language,
  query: string | ((stepMs: number) => string),
  grid: Grid,
  { hasWholeEnd = false, isStepNamed = false, onwindows, ...options }: GridOptions = {},
): Promise<MatrixEntry[]> {
  const runs = runsOf(grid)
  const main = runs.find(({ lengthMs }) => lengthMs === grid.stepMs) ?? runs[0]
  const read = (run: Run) => {
    const own = typeof query === 'string' ? query : query(run.lengthMs)
    const flexible = isStepNamed ? withStepWindows(own, language, grid.stepMs / 1000) : own
    const isOdd = run.lengthMs !== grid.stepMs && !(hasWholeEnd && run === runs.at(-1))
    const [text, windowMs] = isOdd && isTotal(flexible, language) ? [flexible, run.lengthMs] : [own, grid.stepMs]
    return READERS[language](text, run, windowMs, grid, { ...options, ...(run === main && { onwindows }) })
  }
  return joined((await Promise.all(runs.map(read))).flat())
}

/** The same points on one axis. */
export async function fetchGridFrame(
  language: Language,
  query: string,
  grid: Grid,
  options: GridOptions = {},
): Promise<Frame> {
  const entries = await fetchOnGrid(language, query, grid, options)
  const series = entries.map(withCounts).map(({ metric, values = [] }) => {
    const byTime = new Map(values.map(([time, text]) => [Math.round(time * 1000), numberOf(text)]))
    const all = grid.steps.map(({ endMs }) => byTime.get(endMs) ?? NaN)
    return { labels: metric, values: all.map((value) => (Number.isFinite(value) ? value : null)) }
  })
  const times = grid.steps.map(({ endMs }) => endMs / 1000)
  return { times, series, hasHistograms: entries.some(({ histograms }) => histograms) }
}
