// The requests of a service in its access log, by the fields that `| parse` gives to a request in any format.

import type { Scope } from '../../api/findings'
import { server } from '../../api/info.svelte'
import { fetchLogTable, type LogTable } from '../../api/logTable'
import { fetchFields } from '../../api/loki'
import type { InstantValue } from '../../api/prometheus'
import { logsQuery } from '../../components/serviceLinks'
import { quoted } from '../../language/tokens'
import type { TimeRange } from '../../state/time'

export interface AccessLog {
  /** LogQL for the lines that describe requests. */
  lines: string
  /** The share of these lines that have a duration. */
  timedShare: number
}

/** The requests per second of each route, which the label `name` tells. */
interface RouteRates {
  accessLog: AccessLog
  all: InstantValue[]
  failed: InstantValue[]
}

export const FAILED = 'status=~"5.."'
/** The section of the manual that says how to log durations. */
export const DURATIONS_GUIDE = 'guide/query/services#access-logs'

/**
 * A line with a status describes a request if it has one of these fields. Only the first that finds lines is used,
 * because a service that logs routes may also log its own calls with a status and a duration.
 */
const REQUEST_FIELDS = ['route', 'duration_s']

/** The space stays if there is no method, so that the name can be split again. */
const nameOf = ([method, route]: string[]) => (method || route ? `${method} ${route}` : '')

/** LogQL for the requests of the route with this name that meet `conditions`. */
export function routeLines({ lines }: AccessLog, name: string, ...conditions: string[]): string {
  const [method = '', ...route] = name.split(' ')
  return [lines, `method=${quoted(method)}`, `route=${quoted(route.join(' '))}`, ...conditions]
    .filter(Boolean)
    .join(' | ')
}

/** The count is the first column, so that every table that is cut keeps the busiest routes. */
const fetchByRoute = (lines: string, statistics: string[], range: TimeRange, signal: AbortSignal) =>
  fetchLogTable(`${lines} | stats ${['count()', ...statistics].join(', ')} by (method, route)`, range, signal)

const totalOf = ({ rows }: LogTable, column: number) => rows.reduce((sum, { values }) => sum + (values[column] ?? 0), 0)

function ratesOf({ rows }: LogTable, { startMs, endMs }: TimeRange): InstantValue[] {
  const seconds = (endMs - startMs) / 1000
  return rows.map(({ labels, values }) => ({ labels: { name: nameOf(labels) }, value: (values[0] ?? 0) / seconds }))
}

/** Undefined if the service has no access log. */
export async function fetchLoggedRates(scope: Scope, signal: AbortSignal): Promise<RouteRates | undefined> {
  if (!server.start?.newestNs.logs) return undefined
  const { service, range } = scope
  const parsed = `${logsQuery(service)} | parse`
  // The newest lines tell whether it is worth parsing the whole range.
  const fields = await fetchFields(parsed, range, signal)
  for (const field of REQUEST_FIELDS.filter((name) => fields.some(({ label }) => label === name))) {
    const lines = `${parsed} | status=~"[1-5].." | ${field}!=""`
    const [all, failed] = await Promise.all([
      fetchByRoute(lines, ['count(duration_s)'], range, signal),
      fetchByRoute(`${lines} | ${FAILED}`, [], range, signal),
    ])
    if (all.rows.length === 0) continue
    const accessLog = { lines, timedShare: totalOf(all, 1) / totalOf(all, 0) }
    return { accessLog, all: ratesOf(all, range), failed: ratesOf(failed, range) }
  }
  return undefined
}

/** The `quantiles` of the durations of each route, in seconds. */
export async function fetchLoggedLatencies(
  { lines }: AccessLog,
  quantiles: number[],
  range: TimeRange,
  signal: AbortSignal,
): Promise<Map<string, (number | undefined)[]>> {
  const statistics = quantiles.map((p) => `p${p * 100}(duration_s)`)
  const { rows } = await fetchByRoute(lines, statistics, range, signal)
  return new Map(rows.map(({ labels, values }) => [nameOf(labels), values.slice(1).map((value) => value ?? undefined)]))
}
