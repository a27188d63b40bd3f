// Rate, errors and latency of a service: from its spans, from metrics if there are no spans or too many, or else from
// its access log.

import { asApiError } from '../../api/client'
import type { Scope } from '../../api/findings'
import { server } from '../../api/info.svelte'
import { fetchLogSeries } from '../../api/loki'
import { fetchSeries, fetchValues, type InstantValue } from '../../api/prometheus'
import type { Frame } from '../../api/series'
import { fetchSpanSeries, fetchSpanValues } from '../../api/tempo'
import { REQUESTS, spansQuery } from '../../components/serviceLinks'
import { escapedRegex, quoted } from '../../language/tokens'
import { niceStep, type TimeRange } from '../../state/time'
import { FAILED, fetchLoggedLatencies, fetchLoggedRates, routeLines, type AccessLog } from './accessLog'
import { quantileOf } from './buckets'

export const QUANTILES = [0.5, 0.95, 0.99]

/** Metrics of requests under the names that a library or a standard gives them. */
interface Family {
  counter: string
  /** Missing if `counter` is a native histogram, which has its own buckets. */
  buckets?: string
  /** Selects the requests that a service handles. */
  selector: (service: string) => string
  /** Each selects the failed requests; a program has one of these labels. */
  failed: string[]
  /** The counter of failed requests, if it is another one. */
  failures?: string
  route: string
}

/** The job of OpenTelemetry's metrics begins with the namespace of the service. */
const ofJob = (service: string) => `job=~${quoted(`(.+/)?${escapedRegex(service)}`)}`

const SPAN_METRICS: Family = {
  counter: 'traces_spanmetrics_calls_total',
  buckets: 'traces_spanmetrics_latency_bucket',
  selector: (service) => `service=${quoted(service)}, span_kind=~"SPAN_KIND_SERVER|SPAN_KIND_CONSUMER"`,
  failed: ['status_code="STATUS_CODE_ERROR"'],
  route: 'span_name',
}

const HTTP_SERVER: Family = {
  counter: 'http_server_request_duration_seconds',
  selector: ofJob,
  failed: ['http_response_status_code=~"5.."'],
  route: 'http_route',
}

const FAMILIES: Family[] = [
  SPAN_METRICS,
  { ...HTTP_SERVER, counter: `${HTTP_SERVER.counter}_count`, buckets: `${HTTP_SERVER.counter}_bucket` },
  HTTP_SERVER,
  {
    counter: 'http_requests_total',
    buckets: 'http_request_duration_seconds_bucket',
    selector: ofJob,
    failed: ['code=~"5.."', 'status=~"5.."', 'status_code=~"5.."'],
    route: 'handler',
  },
  {
    counter: 'grpc_server_handled_total',
    buckets: 'grpc_server_handling_seconds_bucket',
    selector: ofJob,
    failed: ['grpc_code=~"Unknown|DeadlineExceeded|Unimplemented|Internal|Unavailable|DataLoss"'],
    route: 'grpc_method',
  },
  {
    counter: 'rpc_server_call_duration_seconds_count',
    buckets: 'rpc_server_call_duration_seconds_bucket',
    selector: ofJob,
    failed: ['rpc_response_status_code=~"UNKNOWN|DEADLINE_EXCEEDED|UNIMPLEMENTED|INTERNAL|UNAVAILABLE|DATA_LOSS"'],
    route: 'rpc_method',
  },
]

/** Spans of a tenant up to which the spans themselves are read. Span metrics are cheaper, but lack late spans. */
const SPANS_MAX = 2_000_000
/** Longest range of TraceQL metrics that the server accepts by default. */
const SPANS_RANGE_MS_MAX = 86_400_000
/** Least window of a rate in seconds: two samples of a target that is scraped once a minute. */
const WINDOW_S_MIN = 150
const POINTS = 60
const CALLER = 'resource.service.name'

export interface Route {
  name: string
  perSecond: number
  failedShare: number
}

export interface Requests {
  scope: Scope
  /** The metrics that were read; undefined if the spans or the access log were. */
  family: Family | undefined
  /** Set if the requests were counted from log lines. */
  accessLog?: AccessLog
  /** The TraceQL condition on the spans of its callers, if the service is a database or a queue. */
  callSelector?: string
  /** Whether the service sends spans. */
  hasSpans: boolean
  /** The busiest first. Empty if the service has no requests. */
  routes: Route[]
}

/** TraceQL for the client spans of `callSelector` that meet `conditions`. */
export const callsQuery = (callSelector: string, ...conditions: string[]): string =>
  `{ ${[`(${callSelector})`, 'kind != server', 'kind != consumer', ...conditions].filter(Boolean).join(' && ')} }`

/** Only an access log can lack durations. */
export const hasLatency = ({ routes, accessLog }: Requests): boolean => routes.length > 0 && accessLog?.timedShare !== 0

export const lengthS = ({ startMs, endMs }: TimeRange): number => Math.ceil((endMs - startMs) / 1000)

/** The value of the series whose labels include `labels`. */
export const valueOf = (values: InstantValue[], labels: Record<string, string>): number | undefined =>
  values.find((one) => Object.entries(labels).every(([name, value]) => (one.labels[name] ?? '') === value))?.value

function routesOf(label: string, [all = [], failed = []]: InstantValue[][]): Route[] {
  return all
    .filter(({ value }) => value > 0)
    .map(({ labels: { [label]: name = '' }, value }) => ({
      name,
      perSecond: value,
      failedShare: (valueOf(failed, { [label]: name }) ?? 0) / value,
    }))
    .sort((a, b) => b.perSecond - a.perSecond)
}

interface Queries {
  /** The rate of all requests, and that of failed ones. */
  rates: string[]
  /** Reads many times more than the rates, so it is loaded apart from them. */
  latency: string
}

/** TraceQL. The quantiles have the label `p`. */
function spanQueries(service: string, condition: string, by: string, callSelector?: string): Queries {
  const spans = (more = '') =>
    callSelector ? callsQuery(callSelector, more) : spansQuery(service, REQUESTS, condition, more)
  return {
    rates: [`${spans()} | rate()${by}`, `${spans('status = error')} | rate()${by}`],
    latency: `${spans()} | quantile_over_time(duration, ${QUANTILES.join(', ')})${by}`,
  }
}

/**
 * PromQL. The latency is given as buckets with the label `le` or, for a native histogram, as quantiles with the label `p`. Without
 * `windowS`, the window follows the step and the samples.
 */
function metricQueries(family: Family, service: string, condition: string, by: string, windowS?: number): Queries {
  const window = windowS === undefined ? '$__rate_interval' : `${Math.max(WINDOW_S_MIN, windowS)}s`
  const rate = (metric: string, more = '') =>
    `rate(${metric}{${[family.selector(service), condition, more].filter(Boolean).join(', ')}}[${window}])`
  const all = `sum by (${by}) (${rate(family.counter)})`
  const failed = `sum by (${by}) (${family.failed.map((failed) => rate(family.failures ?? family.counter, failed)).join(' or ')})`
  if (family.buckets) return { rates: [all, failed], latency: `sum by (le, ${by}) (${rate(family.buckets)})` }
  return {
    rates: [`histogram_count(${all})`, `histogram_count(${failed})`],
    latency: QUANTILES.map((p) => `label_replace(histogram_quantile(${p}, ${all}), "p", "${p}", "", "")`).join(' or '),
  }
}

/** LogQL. The quantiles have the label `p`, and leave out the lines without a duration. */
function lineQueries(lines: string, windowS: number): Queries {
  const durations = `${lines} | unwrap duration_s | __error__="" [${windowS}s]`
  const quantile = (p: number) => `label_replace(quantile_over_time(${p}, ${durations}) by (), "p", "${p}", "p", ".*")`
  return {
    rates: [`sum(rate(${lines} [${windowS}s]))`, `sum(rate(${lines} | ${FAILED} [${windowS}s]))`],
    latency: QUANTILES.map(quantile).join(' or '),
  }
}

/** Seconds in the order of QUANTILES, from the result of a query for the latency of one route at one time. */
function latenciesOf(values: InstantValue[], family: Family | undefined): (number | undefined)[] {
  if (!family?.buckets) return QUANTILES.map((p) => values.find(({ labels }) => Number(labels.p) === p)?.value)
  const buckets = values.map(({ labels, value }) => ({ le: labels.le ?? '', count: value }))
  return QUANTILES.map((p) => quantileOf(p, buckets))
}

/** Whether there are few enough spans to read all of the range. */
async function canReadSpans(range: TimeRange, signal: AbortSignal): Promise<boolean> {
  if (!server.start?.newestNs.traces || range.endMs - range.startMs > SPANS_RANGE_MS_MAX) return false
  const [counted] = await fetchValues(`sum(increase(${SPAN_METRICS.counter}[${lengthS(range)}s]))`, range.endMs, {
    signal,
  })
  return (counted?.value ?? 0) <= SPANS_MAX
}

async function fetchSpanRoutes({ service, range }: Scope, signal: AbortSignal): Promise<Route[]> {
  if (!(await canReadSpans(range, signal))) return []
  const queries = spanQueries(service, '', ' by (name)').rates
  return routesOf('name', await Promise.all(queries.map((query) => fetchSpanValues(query, range, { signal }))))
}

/** The requests of a database or queue, whose routes are its callers. Those of the service graph stand in for too many spans. */
export async function fetchCallRequests(
  scope: Scope,
  peer: string,
  callSelector: string,
  counted: Route[],
  signal: AbortSignal,
): Promise<Requests> {
  if (await canReadSpans(scope.range, signal)) {
    const queries = spanQueries('', '', ` by (${CALLER})`, callSelector).rates
    const values = await Promise.all(queries.map((query) => fetchSpanValues(query, scope.range, { signal })))
    const routes = routesOf(CALLER, values)
    if (routes.length > 0) return { scope, family: undefined, callSelector, hasSpans: true, routes }
  }
  const family: Family = {
    counter: 'traces_service_graph_request_total',
    failures: 'traces_service_graph_request_failed_total',
    buckets: 'traces_service_graph_request_client_seconds_bucket',
    selector: () => `server=${quoted(peer)}`,
    failed: [''],
    route: 'client',
  }
  return { scope, family, callSelector, hasSpans: counted.length > 0, routes: counted }
}

/** The routes of a service over the range, from the first source that has any. */
export async function fetchRequests(scope: Scope, signal: AbortSignal): Promise<Requests> {
  const { service, range } = scope
  let failure: unknown
  const routes = await fetchSpanRoutes(scope, signal).catch((error: unknown) => {
    // Metrics may answer where spans exceed a limit.
    if (signal.aborted || asApiError(error).status === 0) throw error
    failure = error
    return []
  })
  if (routes.length > 0) return { scope, family: undefined, hasSpans: true, routes }
  for (const family of FAMILIES) {
    const queries = metricQueries(family, service, '', family.route, lengthS(range)).rates
    const values = await Promise.all(queries.map((query) => fetchValues(query, range.endMs, { signal })))
    const counted = routesOf(family.route, values)
    if (counted.length > 0) return { scope, family, hasSpans: family === SPAN_METRICS, routes: counted }
  }
  if (failure) throw failure
  const none = { scope, family: undefined, hasSpans: false, routes: [] }
  const logged = await fetchLoggedRates(scope, signal)
  return logged ? { ...none, accessLog: logged.accessLog, routes: routesOf('name', [logged.all, logged.failed]) } : none
}

/** The latencies of each route over the range, in seconds and in the order of QUANTILES. */
export async function fetchRouteLatencies(
  { scope: { service, range }, family, accessLog, callSelector }: Requests,
  signal: AbortSignal,
): Promise<Map<string, (number | undefined)[]>> {
  if (accessLog) return fetchLoggedLatencies(accessLog, QUANTILES, range, signal)
  const field = callSelector ? CALLER : 'name'
  const values = await (family
    ? fetchValues(metricQueries(family, service, '', family.route, lengthS(range)).latency, range.endMs, { signal })
    : fetchSpanValues(spanQueries(service, '', ` by (${field})`, callSelector).latency, range, { signal }))
  const routes = new Map<string, InstantValue[]>()
  for (const one of values) {
    const name = one.labels[family?.route ?? field] ?? ''
    routes.set(name, [...(routes.get(name) ?? []), one])
  }
  return new Map([...routes].map(([name, own]) => [name, latenciesOf(own, family)]))
}

/** The queries of the charts, of one route or, if `route` is empty, of all. */
function chartQueries({ scope, family, accessLog, callSelector }: Requests, route: string): Queries {
  const { service, range } = scope
  if (accessLog) return lineQueries(route ? routeLines(accessLog, route) : accessLog.lines, niceStep(range, POINTS))
  return family
    ? metricQueries(family, service, route && `${family.route}=${quoted(route)}`, '')
    : spanQueries(service, route && `name = ${JSON.stringify(route)}`, '', callSelector)
}

async function fetchFrame({ scope, family, accessLog }: Requests, query: string, signal: AbortSignal): Promise<Frame> {
  const stepS = niceStep(scope.range, POINTS)
  if (accessLog) return (await fetchLogSeries(query, scope.range, stepS * 1000, { signal })).frame
  return (family ? fetchSeries : fetchSpanSeries)(query, scope.range, stepS, { signal })
}

export interface RateSeries {
  /** Unix seconds. */
  times: number[]
  perSecond: (number | null)[]
  failedShare: (number | null)[]
}

/** The rates over time, of one route or, if `route` is empty, of all. */
export async function fetchRateSeries(requests: Requests, route: string, signal: AbortSignal): Promise<RateSeries> {
  const { range } = requests.scope
  const [all, failed] = await Promise.all(
    chartQueries(requests, route).rates.map((query) => fetchFrame(requests, query, signal)),
  )
  // The range covers its first and last step only in part, so their rates would be too low.
  const isWhole = (time: number) =>
    (time - niceStep(range, POINTS)) * 1000 >= range.startMs && time * 1000 <= range.endMs
  const times = all?.times.filter(isWhole) ?? []
  const aligned = (frame: Frame | undefined) =>
    times.map((time) => frame?.series[0]?.values[frame.times.indexOf(time)] ?? null)
  const [perSecond, failures] = [aligned(all), aligned(failed)]
  return { times, perSecond, failedShare: perSecond.map((rate, at) => (rate ? (failures[at] ?? 0) / rate : null)) }
}

/** The latencies by Unix seconds, each in seconds and in the order of QUANTILES. */
export async function fetchLatencySeries(
  requests: Requests,
  route: string,
  signal: AbortSignal,
): Promise<Map<number, (number | undefined)[]>> {
  const { times, series } = await fetchFrame(requests, chartQueries(requests, route).latency, signal)
  const valuesAt = (at: number) =>
    series.flatMap(({ labels, values: { [at]: value = null } }) => (value === null ? [] : [{ labels, value }]))
  return new Map(times.map((time, at) => [time, latenciesOf(valuesAt(at), requests.family)]))
}
