// Runs one query of a panel, and makes tables of its answer.

import { fetchOnGrid } from '../../api/gridSeries'
import { withIds } from '../../api/lineId'
import { fetchLogTable, type LogTable } from '../../api/logTable'
import { fetchLines, fetchLogValues, type Line } from '../../api/loki'
import { fetchValues, type InstantValue, type Windows } from '../../api/prometheus'
import { labelsText, numberOf, withCounts, type Labels, type MatrixEntry } from '../../api/series'
import { fetchSpanValues, searchTraces } from '../../api/tempo'
import { withIntervals, withRange } from '../../language/promql'
import { LANGUAGES } from '../../language/resource'
import { isMetricQuery, isSpanMetric, isTableQuery } from '../../language/resultKind'
import { gridOf, type Grid } from '../../state/grid'
import type { TimeRange } from '../../state/time'
import type { Zone } from '../../state/zone'
import { columnOf, type Cell, type DataFrame } from './frames'
import type { Panel, Target } from './model'
import type { SignalKind } from './variables'
import { fetchExtremes, fetchWorst, showsExtremes, withExtremes, worstOf } from './worstValues'

export interface Question {
  signal: SignalKind
  /** The query without the variables of the dashboard. */
  text: string
  /** The panel that shows the answer, which may reuse the query of another one. */
  panel: Panel
  target: Target
  legend: string
  range: TimeRange
  zone: Zone
  stepS: number
  /** Whether the dashboard's author chose the step, and with it the windows that are as long. */
  isStepNamed: boolean
  /** Sample interval that `$__rate_interval` is at least made for. */
  scrapeS?: number
  /** Whether tables name their values by the query, because there are several. */
  isNumbered: boolean
}

export interface PanelLine extends Line {
  /** The query that gave the line, and to which its id belongs. */
  query: string
}

export interface Answer {
  frames: DataFrame[]
  lines: PanelLine[]
  /** Says how the answer is incomplete or simplified. */
  note?: string | undefined
  /** The query as it was evaluated and the step of its points; only for series. */
  evaluated?: { text: string; stepS: number }
}

interface Series {
  labels: Labels
  timesMs: number[]
  values: Cell[]
}

const LINES = 1000
/** The server's default limit on the lines of a query. */
const LINES_MAX = 5000
const TRACES = 50
/** The zero bucket of a native histogram has a tiny bound such as 2^-128, which is shown as 0. */
const ZERO_BOUND_MAX = 1e-30

const HISTOGRAM_NOTE =
  'The result has native histograms, so the panel shows their number of observations. Use histogram_quantile or histogram_avg for their values.'

const limitNote = (count: number, limit: number, things: string): string | undefined =>
  count < limit
    ? undefined
    : `The query reached its limit of ${limit} ${things}, so there may be more. Use a metric query to count all of them.`

const seriesOf = (entries: MatrixEntry[]): Series[] =>
  entries.map(withCounts).map(({ metric, values = [] }) => ({
    labels: metric,
    timesMs: values.map(([time]) => time * 1000),
    values: values.map(([, text]) => numberOf(text)),
  }))

/** Keeps the points of a coarser grid. If `$__interval` is longer than the step, sums over all points would count samples twice. */
function thinned(entries: MatrixEntry[], { steps }: Grid): MatrixEntry[] {
  const times = new Set(steps.map(({ endMs }) => endMs))
  const isKept = ([time]: [number, unknown]) => times.has(Math.round(time * 1000))
  return entries.map(({ metric, values = [], histograms }) => ({
    metric,
    values: values.filter(isKept),
    ...(histograms && { histograms: histograms.filter(isKept) }),
  }))
}

/** Sums native histograms into the cumulative series of a classic one. */
function classicBuckets(entries: MatrixEntry[]): Series[] {
  const samples = entries.flatMap(({ histograms = [] }) => histograms)
  const times = [...new Set(samples.map(([time]) => time))].sort((a, b) => a - b)
  const countsByBound = new Map<string, Map<number, number>>()
  for (const [time, { buckets = [] }] of samples) {
    for (const [, , bound, count] of buckets) {
      const upper = Math.abs(Number(bound)) < ZERO_BOUND_MAX ? '0' : bound
      const counts = countsByBound.get(upper) ?? new Map<number, number>()
      countsByBound.set(upper, counts.set(time, (counts.get(time) ?? 0) + Number(count)))
    }
  }
  let values = times.map(() => 0)
  return [...countsByBound]
    .sort(([a], [b]) => numberOf(a) - numberOf(b))
    .map(([le, counts]) => {
      values = times.map((time, at) => (values[at] ?? 0) + (counts.get(time) ?? 0))
      return { labels: { le }, timesMs: times.map((time) => time * 1000), values }
    })
}

const instantSeries = (found: InstantValue[], { endMs }: TimeRange): Series[] =>
  found.map(({ labels, value, histogram }) => ({
    labels,
    timesMs: [endMs],
    values: [histogram ? numberOf(histogram.count) : value],
  }))

/** Whether a panel shows nothing but the last value of each series. */
function readsLastValues({ type, options, transformations }: Panel): boolean {
  const { calcs, values } = (options?.reduceOptions ?? {}) as { calcs?: string[]; values?: boolean }
  const isSingle = /^(stat|gauge|bargauge|piechart)$/.test(type) && !transformations?.length && !values
  return isSingle && (calcs ?? []).every((name) => name.startsWith('last'))
}

/**
 * Whether a panel needs an instant result of Loki as the single table that Grafana makes of it. A panel that only shows the last value of
 * each series would lose all rows but one.
 */
function readsRows(panel: Panel): boolean {
  const { fields } = (panel.options?.reduceOptions ?? {}) as { fields?: string }
  const readsSeries = readsLastValues(panel.type === 'timeseries' ? { ...panel, type: 'stat' } : panel)
  return !readsSeries || Boolean(fields) || JSON.stringify(panel.fieldConfig ?? {}).includes('Value #')
}

/** Name of a series by the legend of its query. An automatic one is left to the panel, which knows the others. */
function legendOf(labels: Labels, legend: string, query: string): string {
  if (legend === '__auto') return Object.keys(labels).length > 0 ? '' : query
  if (legend) return legend.replace(/\{\{\s*(.+?)\s*\}\}/g, (_, name: string) => labels[name] ?? '')
  const sorted = Object.fromEntries(Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1)))
  return Object.keys(labels).length > 0 ? labelsText(sorted) : query
}

function seriesFrame({ labels, timesMs, values }: Series, { target, legend, text, stepS }: Question): DataFrame {
  const name = legendOf(labels, legend, text) || undefined
  const value = { ...columnOf('Value', 'number', values), labels, legend: name, stepS }
  return { refId: target.refId ?? 'A', name, columns: [columnOf('Time', 'time', timesMs), value] }
}

/** One table with a column for each label and one for the value. */
function tableFrame(series: Series[], { target, isNumbered }: Question): DataFrame {
  const names = [...new Set(series.flatMap(({ labels }) => Object.keys(labels)))].sort()
  const rows = series.flatMap(({ labels, timesMs, values }) =>
    timesMs.map((ms, at) => ({ labels, ms, value: values[at] ?? null })),
  )
  const refId = target.refId ?? 'A'
  return {
    refId,
    columns: [
      columnOf(
        'Time',
        'time',
        rows.map(({ ms }) => ms),
      ),
      ...names.map((name) =>
        columnOf(
          name,
          'string',
          rows.map(({ labels }) => labels[name] ?? ''),
        ),
      ),
      columnOf(
        isNumbered ? `Value #${refId}` : 'Value',
        'number',
        rows.map(({ value }) => value),
      ),
    ],
  }
}

/** The answer of `| stats`, with its columns and in its order. */
function statisticsFrame({ by, statistics, rows }: LogTable, refId: string): DataFrame {
  const labels = (at: number) => rows.map((row) => row.labels[at] ?? '')
  const values = (at: number) => rows.map((row) => row.values[at] ?? null)
  const columns = [
    ...by.map((name, at) => columnOf(name, 'string', labels(at))),
    ...statistics.map((name, at) => columnOf(name, 'number', values(at))),
  ]
  return { refId, columns }
}

/** Buckets of a histogram in ascending order, each without those below it. */
function bucketFrames(series: Series[], question: Question): DataFrame[] {
  const bound = ({ labels }: Series) => numberOf(labels.le ?? 'NaN')
  const sorted = series.filter(({ labels }) => labels.le !== undefined).sort((a, b) => bound(a) - bound(b))
  const lastByHistogram = new Map<string, Cell[]>()
  return sorted.map((one) => {
    const histogram = JSON.stringify({ ...one.labels, le: undefined })
    const below = lastByHistogram.get(histogram)
    lastByHistogram.set(histogram, one.values)
    const values = one.values.map((value, row) => Number(value) - Number(below?.[row] ?? 0))
    return seriesFrame({ ...one, values }, { ...question, legend: '{{le}}' })
  })
}

/** Lines as a table, from which dashboards take fields of the lines and their labels. */
export function linesFrame(lines: Line[], refId: string): DataFrame {
  const labels = lines.map((line) => JSON.stringify({ ...line.labels, ...line.metadata, ...line.parsed }))
  const cells = (read: (line: Line) => Cell) => lines.map(read)
  return {
    refId,
    columns: [
      columnOf('labels', 'string', labels),
      columnOf(
        'Time',
        'time',
        cells((line) => line.ms),
      ),
      columnOf(
        'Line',
        'string',
        cells((line) => line.text),
      ),
      columnOf(
        'tsNs',
        'string',
        cells((line) => line.ns),
      ),
      columnOf(
        'id',
        'string',
        cells((line) => line.id),
      ),
    ],
  }
}

/** The points of a query whose `template` still has the variables of the step. */
async function fetchPoints(
  question: Question,
  template: string,
  signal: AbortSignal,
  onwindows?: (windows: Windows) => void,
): Promise<MatrixEntry[]> {
  const { range, stepS, zone, scrapeS, panel, isStepNamed } = question
  const worst = question.signal === 'metrics' && worstOf(panel, range, stepS)
  if (worst) return fetchWorst(question.text, gridOf(range, stepS, zone), worst, signal)
  const options = { signal, scrapeS, isStepNamed, hasWholeEnd: readsLastValues(panel), onwindows }
  const grid = gridOf(range, stepS, zone)
  const plain = fetchOnGrid(LANGUAGES[question.signal], template, grid, options)
  if (!showsExtremes(panel, question, stepS)) return plain
  return withExtremes(...(await Promise.all([plain, fetchExtremes(question.text, grid, signal)])))
}

/** Returns the series, the question with the windows and the step that they have, and whether histograms became counts. */
async function askMetrics(
  question: Question,
  template: string,
  signal: AbortSignal,
): Promise<[Series[], Question, boolean]> {
  const { target, range, stepS, scrapeS, text: query } = question
  let answered = question
  const onwindows = ({ query: text, intervalSeconds }: Windows) =>
    (answered = { ...question, text, stepS: intervalSeconds })
  const isLogs = question.signal === 'logs'
  const series: Series[] = []
  let hasCounts = false
  const isInstant = target.instant === true || (isLogs && target.queryType === 'instant')
  const isRange = !isInstant || target.range === true
  const showsBuckets = target.format === 'heatmap' || /^(heatmap|histogram)$/.test(question.panel.type)
  if (isRange) {
    const entries = await fetchPoints(question, template, signal, onwindows)
    const kept = answered.stepS > stepS ? thinned(entries, gridOf(range, answered.stepS, question.zone)) : entries
    hasCounts = kept.some(({ histograms }) => histograms)
    if (hasCounts && showsBuckets) return [classicBuckets(kept), answered, false]
    series.push(...seriesOf(kept))
  }
  // A single moment beside buckets over time would be a second histogram.
  if (isInstant && !(isRange && showsBuckets)) {
    const found: InstantValue[] = isLogs
      ? await fetchLogValues(query, range.endMs, { signal })
      : await fetchValues(query, range.endMs, { signal, stepS, scrapeS, ...(!isRange && { onwindows }) })
    hasCounts ||= found.some(({ histogram }) => histogram)
    if (hasCounts && showsBuckets) {
      const entries = found.flatMap(({ labels, histogram }): MatrixEntry[] =>
        histogram ? [{ metric: labels, histograms: [[range.endMs / 1000, histogram]] }] : [],
      )
      return [classicBuckets(entries), answered, false]
    }
    series.push(...instantSeries(found, range))
  }
  return [series, answered, hasCounts]
}

async function askSpans(question: Question, template: string, signal: AbortSignal): Promise<Answer> {
  const { range, target, text: query } = question
  const answer = (series: Series[]) => ({ frames: series.map((one) => seriesFrame(one, question)), lines: [] })
  if (isSpanMetric(query)) {
    if (target.metricsQueryType === 'instant' || target.instant)
      return answer(instantSeries(await fetchSpanValues(query, range, { signal }), range))
    return answer(seriesOf(await fetchPoints(question, template, signal)))
  }
  const limit = target.limit || TRACES
  const traces = await searchTraces(query || '{ }', range, limit, { signal })
  const rows = traces.map((trace) => ({
    labels: { traceID: trace.id, service: trace.service, name: trace.name },
    timesMs: [trace.startMs],
    values: [trace.durationMs],
  }))
  return { frames: [tableFrame(rows, question)], lines: [], note: limitNote(traces.length, limit, 'traces') }
}

export async function answerOf(asked: Question, signal: AbortSignal): Promise<Answer> {
  const { target, range, stepS } = asked
  const rangeS = (range.endMs - range.startMs) / 1000
  // An instant query has no steps, so its automatic window is the whole range.
  const isInstant = (target.instant || target.queryType === 'instant') && !target.range
  const text = isInstant && asked.signal === 'logs' ? asked.text.replace(/\$__auto\b/g, '$$__range') : asked.text
  const query = asked.signal === 'metrics' ? withRange(text, rangeS) : withIntervals(text, stepS, rangeS)
  const question = { ...asked, text: query }
  if (question.signal === 'traces') return askSpans(question, text, signal)
  if (question.signal === 'logs' && isTableQuery(query)) {
    const table = await fetchLogTable(query, range, signal)
    return { frames: table.rows.length > 0 ? [statisticsFrame(table, target.refId ?? 'A')] : [], lines: [] }
  }
  if (question.signal === 'logs' && !isMetricQuery(query)) {
    const limit = Math.min(target.maxLines || LINES, LINES_MAX)
    const page = await fetchLines(query, range, { limit, signal, forward: target.direction === 'forward' })
    const lines = withIds(page.lines).map((line) => ({ ...line, query }))
    // A list of lines calculates nothing, and nobody expects it to be complete.
    const note = asked.panel.type === 'logs' ? undefined : limitNote(lines.length, limit, 'lines')
    return { frames: lines.length > 0 ? [linesFrame(lines, target.refId ?? 'A')] : [], lines, note }
  }
  // Series without labels are named by their query as it was evaluated.
  const [series, evaluated, hasCounts] = await askMetrics(question, text, signal)
  const answer = (frames: DataFrame[]) => ({
    frames,
    lines: [],
    evaluated,
    note: hasCounts ? HISTOGRAM_NOTE : undefined,
  })
  if (asked.signal === 'logs' && target.queryType === 'instant' && series.length > 0 && readsRows(asked.panel))
    return answer([tableFrame(series, { ...evaluated, isNumbered: true })])
  if (target.format === 'heatmap') return answer(bucketFrames(series, evaluated))
  if (target.format !== 'table') return answer(series.map((one) => seriesFrame(one, evaluated)))
  return answer(series.length > 0 ? [tableFrame(series, evaluated)] : [])
}
