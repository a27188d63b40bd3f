// Requests that services answer, from their spans, or from metrics where there are none or too many.

import { fetchSeries, fetchValues } from '../../api/prometheus'
import type { Frame, Labels, Series } from '../../api/series'
import { fetchSpanSeries, fetchSpanValues } from '../../api/tempo'
import { escapedRegex, quoted } from '../../language/tokens'
import type { TimeRange } from '../../state/time'
import { added, bySteps, countsBySteps, type Steps } from './steps'

export interface Requests {
  counts: number[]
  failures: number[]
  /** Durations in seconds below which half of the requests of a step stay, and 95 % of them. */
  medians: (number | null)[]
  durations: (number | null)[]
  /** The latter over the whole range, if metrics tell it. */
  p95S: number | undefined
  /** Selectors of their counters, and of those that failed, if metrics have them. */
  counters?: { all: string; failed: string[] }
  /** Whether they were counted in spans. */
  isOfSpans: boolean
}

export type RequestsByService = Map<string, Requests>

/** Spans that answer a request of somebody else. */
export const REQUESTS = 'kind = server || kind = consumer'
export const SERVICE = 'resource.service.name'

/** Requests up to which the spans themselves are read. Beyond, metrics of the spans say the same at a small part of the cost. */
const SPANS_MAX = 2_000_000

/** Longest range over which spans are counted. The server refuses longer ones. */
const SPANS_RANGE_MS_MAX = 86_400_000

/** Requests in the spans of a range. Undefined if there are too many to read, and metrics have them. */
export async function fetchSpanRequests(steps: Steps, signal: AbortSignal): Promise<RequestsByService | undefined> {
  const { range, ends, stepMs } = steps
  if (range.endMs - range.startMs > SPANS_RANGE_MS_MAX) return undefined
  const { counter, selector } = SPAN_FAMILY
  const rangeS = Math.ceil((range.endMs - range.startMs) / 1000)
  const counted = await fetchValues(`sum(increase(${selected(counter, selector)}[${rangeS}s]))`, range.endMs, {
    signal,
  })
  if ((counted[0]?.value ?? 0) > SPANS_MAX) return undefined
  const ask = (pipeline: string) => fetchSpanSeries(`{ ${REQUESTS} } | ${pipeline}`, ends, stepMs / 1000, { signal })
  const [counts, durations] = await Promise.all([
    ask(`count_over_time() by (${SERVICE}, status)`),
    ask(`quantile_over_time(duration, .5, .95) by (${SERVICE})`),
  ])
  const found: RequestsByService = new Map()
  for (const { labels, values } of counts.series) {
    const own = countsBySteps(counts, values, steps)
    const name = labels[SERVICE] ?? ''
    const known = found.get(name) ?? emptyRequests(steps)
    known.counts = added(known.counts, own)
    if (labels.status === 'error') known.failures = added(known.failures, own)
    found.set(name, known)
  }
  for (const one of durations.series) setDurations(found.get(one.labels[SERVICE] ?? ''), durations, one, steps)
  return found
}

/** Durations of a range below which 95 % of the requests of each service stay. */
export async function fetchP95(range: TimeRange, signal: AbortSignal): Promise<Map<string, number>> {
  const query = `{ ${REQUESTS} } | quantile_over_time(duration, .95) by (${SERVICE})`
  const values = await fetchSpanValues(query, range, { signal })
  return new Map(values.map(({ labels, value }) => [labels[SERVICE] ?? '', value]))
}

/** Labels of series that are one of the two durations. */
const [SERVICE_LABEL, QUANTILE_LABEL] = ['service', 'p']

function setDurations(requests: Requests | undefined, frame: Frame, { labels, values }: Series, steps: Steps): void {
  if (!requests) return
  if (Number(labels[QUANTILE_LABEL]) === 0.5) requests.medians = bySteps(frame, values, steps)
  else requests.durations = bySteps(frame, values, steps)
}

interface Durations {
  /** Series with the labels `service` and `p`, which is 0.5 or 0.95. */
  frame: Frame
  /** Over the whole range. */
  values: Map<string, number>
}

const emptyRequests = (steps: Steps, isOfSpans = true): Requests => ({
  isOfSpans,
  counts: new Array<number>(steps.count).fill(0),
  failures: new Array<number>(steps.count).fill(0),
  medians: new Array<number | null>(steps.count).fill(null),
  durations: new Array<number | null>(steps.count).fill(null),
  p95S: undefined,
})

/** Metrics of requests under the names that a library or standard gives them. */
interface Family {
  counter: string
  /** Selects the requests that a service answers. */
  selector: string
  /** Each selects failed ones; programs have one of these labels. */
  failed: string[]
  buckets: string
  service: string
}

const SPAN_FAMILY: Family = {
  counter: 'traces_spanmetrics_calls_total',
  selector: 'span_kind=~"SPAN_KIND_SERVER|SPAN_KIND_CONSUMER"',
  failed: ['status_code="STATUS_CODE_ERROR"'],
  buckets: 'traces_spanmetrics_latency_bucket',
  service: 'service',
}

const FAMILIES: Family[] = [
  SPAN_FAMILY,
  {
    counter: 'http_server_request_duration_seconds_count',
    selector: '',
    failed: ['http_response_status_code=~"5.."'],
    buckets: 'http_server_request_duration_seconds_bucket',
    service: 'job',
  },
  {
    counter: 'http_requests_total',
    selector: '',
    failed: ['code=~"5.."', 'status=~"5.."', 'status_code=~"5.."'],
    buckets: 'http_request_duration_seconds_bucket',
    service: 'job',
  },
  {
    counter: 'grpc_server_handled_total',
    selector: '',
    failed: ['grpc_code=~"Unknown|DeadlineExceeded|Unimplemented|Internal|Unavailable|DataLoss"'],
    buckets: 'grpc_server_handling_seconds_bucket',
    service: 'job',
  },
]

/** Least window of a rate in seconds: two samples of programs that are asked once a minute. */
const WINDOW_S_MIN = 150

const selected = (metric: string, ...conditions: string[]) => `${metric}{${conditions.filter(Boolean).join(',')}}`

async function measuredDurations(family: Family, steps: Steps, signal: AbortSignal): Promise<Durations> {
  const query = (quantile: number, windowS: number) =>
    `histogram_quantile(${quantile}, sum by (le, ${family.service}) (rate(${selected(family.buckets, family.selector)}[${windowS}s])))`
  const named = (quantile: number, windowS: number) =>
    `label_replace(${query(quantile, windowS)}, "${QUANTILE_LABEL}", "${quantile}", "", "")`
  const { range, ends, stepMs } = steps
  const windowS = Math.max(WINDOW_S_MIN, stepMs / 1000)
  const rangeS = Math.ceil((range.endMs - range.startMs) / 1000)
  const [frame, whole] = await Promise.all([
    fetchSeries(`${named(0.5, windowS)} or ${named(0.95, windowS)}`, ends, stepMs / 1000, { signal }),
    fetchValues(query(0.95, rangeS), range.endMs, { signal }),
  ])
  const name = (labels: Labels) => serviceOf(labels[family.service])
  const series = frame.series.map(({ labels, values }) => ({
    labels: { [SERVICE_LABEL]: name(labels), [QUANTILE_LABEL]: labels[QUANTILE_LABEL] ?? '' },
    values,
  }))
  return { frame: { ...frame, series }, values: new Map(whole.map(({ labels, value }) => [name(labels), value])) }
}

/** The job of OpenTelemetry's metrics begins with the namespace of the service. */
const serviceOf = (job: string | undefined): string => job?.split('/').at(-1) ?? ''

/** Finds the services in `label` that are not known. A job that reports only for known services is not a service itself. */
function newServices(series: Series[], label: string, isKnown: (service: string) => boolean): Set<string> {
  const own = series.filter(({ labels }) => !labels[SERVICE_LABEL] || !isKnown(labels[SERVICE_LABEL]))
  return new Set(own.map(({ labels }) => serviceOf(labels[label])).filter((name) => name !== '' && !isKnown(name)))
}

/** Requests of services that are not `known` already, from the metrics with these `names`. */
export async function fetchMeasuredRequests(
  names: Set<string>,
  steps: Steps,
  known: (service: string) => boolean,
  signal: AbortSignal,
): Promise<RequestsByService> {
  const present = FAMILIES.filter((family) => names.has(family.counter))
  const found: RequestsByService = new Map()
  for (const family of present) {
    const { counter, selector, failed, service } = family
    const stepS = steps.stepMs / 1000
    const windowS = Math.max(WINDOW_S_MIN, stepS)
    const rate = (condition: string) => `rate(${selected(counter, selector, condition)}[${windowS}s])`
    const ask = (rates: string[]) =>
      fetchSeries(
        `${stepS} * sum by (${[...new Set([service, SERVICE_LABEL])].join(', ')}) (${rates.join(' or ')})`,
        steps.ends,
        stepS,
        { signal },
      )
    const [counts, failures, durations] = await Promise.all([
      ask([rate('')]),
      ask(failed.map(rate)),
      measuredDurations(family, steps, signal),
    ])
    // The first family that has a service tells all about it.
    const own = newServices(counts.series, service, (name) => known(name) || found.has(name))
    const of = (labels: Labels): Requests | undefined => {
      const name = serviceOf(labels[service] ?? labels.service)
      if (!own.has(name)) return undefined
      const ofService = `${service}=~${quoted(`(.+/)?${escapedRegex(name)}`)}`
      const selectorOf = (condition: string) => selected(counter, selector, ofService, condition)
      const counters = { all: selectorOf(''), failed: failed.map(selectorOf) }
      const requests = found.get(name) ?? { ...emptyRequests(steps, family === SPAN_FAMILY), counters }
      found.set(name, requests)
      return requests
    }
    for (const { labels, values } of counts.series) {
      const requests = of(labels)
      if (requests) requests.counts = added(requests.counts, countsBySteps(counts, values, steps))
    }
    for (const { labels, values } of failures.series) {
      const requests = of(labels)
      if (requests) requests.failures = added(requests.failures, countsBySteps(failures, values, steps))
    }
    for (const one of durations.frame.series) {
      const requests = of(one.labels)
      setDurations(requests, durations.frame, one, steps)
      if (requests) requests.p95S = durations.values.get(one.labels.service ?? '')
    }
  }
  return found
}
