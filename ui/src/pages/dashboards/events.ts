// Annotations of a dashboard: moments that are marked on all charts over time.

import { fetchLines } from '../../api/loki'
import { fetchMatrix } from '../../api/prometheus'
import type { Labels } from '../../api/series'
import type { ChartEvent } from '../../components/chartOptions'
import { withIntervals } from '../../language/promql'
import { isMetricQuery } from '../../language/resultKind'
import { niceStep, parseDuration, type TimeRange } from '../../state/time'
import { colourOf } from './colours'
import { annotationQuery, annotationsOf, type Annotation, type Dashboard } from './model'
import { interpolateQuery, signalOf, type Values } from './variables'

const POINTS = 400
const EVENTS_MAX = 200

const withLabels = (text: string | undefined, labels: Labels): string =>
  (text ?? '').replace(/\{\{\s*([\w.]+)\s*\}\}/g, (_, name: string) => labels[name] ?? '')

async function eventsOf(
  dashboard: Dashboard,
  annotation: Annotation,
  values: Values,
  range: TimeRange,
  signal: AbortSignal,
): Promise<ChartEvent[]> {
  const colour = colourOf(annotation.iconColor) ?? 'var(--leaf)'
  const stepS = Math.max(niceStep(range, POINTS), (parseDuration(annotation.step ?? '') ?? 0) / 1000)
  const kind = signalOf(dashboard, annotation.datasource)
  const asked = interpolateQuery(annotationQuery(annotation), values, kind)
  const query = withIntervals(asked, stepS, (range.endMs - range.startMs) / 1000)
  const textOf = (labels: Labels, fallback = '') =>
    [
      withLabels(annotation.titleFormat, labels) || annotation.name,
      withLabels(annotation.textFormat, labels) || fallback,
    ]
      .filter(Boolean)
      .join(': ')
  if (kind === 'logs' && !isMetricQuery(query)) {
    const { lines } = await fetchLines(query, range, { limit: EVENTS_MAX + 1, signal })
    return lines.map((line) => ({
      ms: line.ms,
      colour,
      text: textOf({ ...line.labels, ...line.metadata, ...line.parsed }, line.shown),
    }))
  }
  if (kind !== 'metrics') return []
  const entries = await fetchMatrix(asked, range, stepS, { signal })
  return entries.flatMap(({ metric, values: points = [] }) => {
    const events: ChartEvent[] = []
    for (const [time, text] of points) {
      const value = Number(text)
      if (!value) continue
      const last = events.at(-1)
      if (annotation.useValueForTime === true || annotation.useValueForTime === 'on') {
        if (last?.ms !== value) events.push({ ms: value, colour, text: textOf(metric) })
      } else if (last && time * 1000 - (last.endMs ?? last.ms) <= stepS * 1000) {
        last.endMs = time * 1000
      } else events.push({ ms: time * 1000, colour, text: textOf(metric) })
    }
    return events
  })
}

/** The events of the annotation queries in a range, and sentences about those that are missing. */
export async function fetchEvents(
  dashboard: Dashboard,
  hidden: ReadonlySet<string>,
  values: Values,
  range: TimeRange,
  signal: AbortSignal,
): Promise<{ events: ChartEvent[]; notes: string[] }> {
  const shown = annotationsOf(dashboard).filter((one) => !hidden.has(one.name ?? ''))
  const found = await Promise.allSettled(shown.map((one) => eventsOf(dashboard, one, values, range, signal)))
  signal.throwIfAborted()
  const events = found.flatMap((one) => (one.status === 'fulfilled' ? one.value : []))
  const notes = found.flatMap((one, at) =>
    one.status === 'rejected'
      ? [`The annotation “${shown[at]?.name ?? ''}” failed: ${(one.reason as Error).message}`]
      : [],
  )
  if (events.length > EVENTS_MAX)
    notes.push(`Only ${EVENTS_MAX} annotations are shown. Choose a shorter range to see all.`)
  return { events: events.slice(0, EVENTS_MAX), notes }
}
