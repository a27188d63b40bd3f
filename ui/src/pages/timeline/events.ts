// Everything that lines and spans of all services say about a text: an order, a mail address, a customer. Lines and spans that have
// it lead to their traces, and these to what does not name it.

import { asApiError } from '../../api/client'
import { traceOf } from '../../api/lineFields'
import { fetchLines, type Level, type Line } from '../../api/loki'
import { fetchTrace, searchTraces, type Span } from '../../api/tempo'
import { fetchTags } from '../../api/tempoTags'
import { rowText } from '../../components/logRow'
import { phraseQuery, traceLinesQuery } from '../../language/logql'
import { incomplete } from '../../state/incomplete.svelte'
import type { TimeRange } from '../../state/time'

export interface TimelineEvent {
  ms: number
  service: string
  text: string
  level: Level
  /** Undefined for a line. */
  durationMs: number | undefined
  traceId: string
  spanId: string
  /** Whether it has the text itself. */
  isNamed: boolean
}

export interface TimelineAnswer {
  /** The search text. */
  text: string
  /** Oldest first. */
  events: TimelineEvent[]
  traces: number
  /** Whether there was more than is shown. */
  isCut: boolean
}

const LINES_MAX = 500
const TRACES_MAX = 20
/** Spans of a trace that are all shown. Of a larger one, those that answer a request, failed, or have the text. */
const SPANS_MAX = 200
/** Attributes of spans that are searched, and how many in one query. */
const NAMES_MAX = 32
const NAMES_PER_QUERY = 4
const MARGIN_MS = 60_000

/** Names that probably stand for somebody or something come first. */
const NAMING = /id$|user|customer|client|account|order|mail|address|phone|session|ticket|number|key|name|\bip\b/i
/** Attributes that say where or how something ran, not about what. */
const TECHNICAL =
  /^(trace_?id|span_?id|detected_level|level|severity.*|service[._].*|scope.*|telemetry.*|process.*|k8s.*|host.*|os\..*|http\.(request\.method|response\.status_code|scheme|flavor)|status.*|thread.*|code\..*)$/i

function searchedNames(names: string[], signal: AbortSignal): string[] {
  const own = names.filter((name) => !TECHNICAL.test(name))
  if (own.length > NAMES_MAX)
    incomplete.add([`only ${NAMES_MAX} of ${own.length} attributes of spans were searched`], signal)
  return own.toSorted((a, b) => Number(NAMING.test(b)) - Number(NAMING.test(a))).slice(0, NAMES_MAX)
}

const groups = <T>(all: T[], size: number): T[][] =>
  Array.from({ length: Math.ceil(all.length / size) }, (_, at) => all.slice(at * size, (at + 1) * size))

function lineText(line: Line): string {
  const { message, pairs } = rowText(line, 'message', [])
  return message + pairs
}

/** A search that fails, for example by a limit, finds nothing, and the page says why. Lines may name a trace that is not stored. */
const orNone = <T>(load: Promise<T[]>, signal: AbortSignal): Promise<T[]> =>
  load.catch((error: unknown) => {
    if (error instanceof DOMException) throw error
    const { status, message } = asApiError(error)
    if (status !== 404) incomplete.addNotes([`a search has failed: ${message}`], signal)
    return []
  })

function linesOf(query: string, range: TimeRange, signal: AbortSignal): Promise<Line[]> {
  const page = fetchLines(query, range, { limit: LINES_MAX, signal })
  return orNone(
    page.then(({ lines }) => lines),
    signal,
  )
}

/** Ids of traces in which a span has an attribute with this value. */
async function tracesWith(text: string, range: TimeRange, signal: AbortSignal): Promise<string[]> {
  const scopes = await fetchTags(range, signal)
  const names = searchedNames(scopes.find((scope) => scope.name === 'span')?.tags ?? [], signal)
  const values = [JSON.stringify(text), ...(/^\d{1,15}$/.test(text) ? [text] : [])]
  const found = await Promise.all(
    groups(names, NAMES_PER_QUERY).map((some) => {
      const conditions = some.flatMap((name) => {
        const field = /^[\w.\-/]+$/.test(name) ? `span.${name}` : `span.${JSON.stringify(name)}`
        return values.map((value) => `${field} = ${value}`)
      })
      return orNone(searchTraces(`{ ${conditions.join(' || ')} }`, range, TRACES_MAX + 1, { signal }), signal)
    }),
  )
  return found.flat().map((trace) => trace.id.padStart(32, '0'))
}

const lineKey = (line: Line) => `${line.ns} ${JSON.stringify(line.labels)} ${line.text}`

function shownSpans(spans: Span[], text: string): { span: Span; isNamed: boolean }[] {
  const all = spans.map((span) => ({ span, isNamed: Object.values(span.attributes).some((one) => one === text) }))
  if (spans.length <= SPANS_MAX) return all
  const telling = all.filter(
    ({ span, isNamed }) => isNamed || span.isError || span.kind === 'server' || span.kind === 'consumer',
  )
  return telling.slice(0, SPANS_MAX)
}

export async function fetchTimeline(text: string, range: TimeRange, signal: AbortSignal): Promise<TimelineAnswer> {
  const [named, found] = await Promise.all([
    linesOf(phraseQuery(text), range, signal),
    orNone(tracesWith(text, range, signal), signal),
  ])
  const ids = [...new Set([...named.flatMap((line) => traceOf(line)?.traceId ?? []), ...found])]
  const shown = ids.slice(0, TRACES_MAX)
  const traces = await Promise.all(
    shown.map(async (id) => ({
      id,
      spans: await orNone(
        fetchTrace(id, signal).then((trace) => trace.spans),
        signal,
      ),
    })),
  )
  const times = [...named.map((line) => line.ms), ...traces.flatMap(({ spans }) => spans.map((span) => span.startMs))]
  const around = {
    startMs: times.reduce((least, ms) => Math.min(least, ms), Infinity) - MARGIN_MS,
    endMs: times.reduce((most, ms) => Math.max(most, ms), -Infinity) + MARGIN_MS,
  }
  const related = shown.length > 0 ? await linesOf(traceLinesQuery(shown), around, signal) : []
  const namedKeys = new Set(named.map(lineKey))
  const lines = new Map([...named, ...related].map((line) => [lineKey(line), line]))
  const events = [
    ...[...lines.values()].map((line): TimelineEvent => {
      const trace = traceOf(line)
      return {
        ms: line.ms,
        service: line.labels.service_name ?? '',
        text: lineText(line),
        level: line.level,
        durationMs: undefined,
        traceId: trace?.traceId ?? '',
        spanId: trace?.spanId ?? '',
        isNamed: namedKeys.has(lineKey(line)),
      }
    }),
    ...traces.flatMap(({ id, spans }) =>
      shownSpans(spans, text).map(({ span, isNamed }): TimelineEvent => ({
        ms: span.startMs,
        service: span.service,
        text: span.statusMessage ? `${span.name}: ${span.statusMessage}` : span.name,
        level: span.isError ? 'error' : 'info',
        durationMs: span.endMs - span.startMs,
        traceId: id,
        spanId: span.id,
        isNamed,
      })),
    ),
  ]
  return {
    text,
    events: events.sort((a, b) => a.ms - b.ms),
    traces: shown.length,
    isCut:
      ids.length > shown.length ||
      named.length >= LINES_MAX ||
      related.length >= LINES_MAX ||
      traces.some(({ spans }) => spans.length > SPANS_MAX),
  }
}
