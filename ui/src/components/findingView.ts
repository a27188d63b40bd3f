// The words, times and links of a finding.

import {
  hasData,
  type Finding,
  type FindingChart,
  type FindingEvidence,
  type FindingKind,
  type Report,
  type ServiceSummary,
  displayNameOf,
  withDisplayNames,
} from '../api/findings'
import { server } from '../api/info.svelte'
import { href } from '../state/route.svelte'
import type { TimeRange } from '../state/time'
import { bytesText, percentText, secondsText, shortCount, threeDigits } from '../state/units'
import { momentText, perSecondText } from './figures'
import { errorLogsQuery, filtersOf, logsQuery, peerUrl, REQUESTS, requestsUrl, spansQuery } from './serviceLinks'

export const KIND_TITLES: Record<FindingKind, string> = {
  errors: 'Errors',
  latency: 'Latency',
  network: 'Network',
  unreachable: 'Unreachable',
  retries: 'Retries',
  queue_lag: 'Queue lag',
  restarts: 'Restarts',
  oom_kills: 'OOM kills',
  saturation: 'Saturation',
  traffic_drop: 'Traffic drop',
  traffic_surge: 'Traffic surge',
  silence: 'No data',
  new_errors: 'New errors',
  missing_operation: 'Missing operation',
}

export const CHART_FORMATS: Record<FindingChart['unit'], (value: number) => string> = {
  share: percentText,
  seconds: secondsText,
  per_second: perSecondText,
  bytes: bytesText,
  cores: threeDigits,
  number: shortCount,
}

/** The steps that have a value, with Unix seconds. Rare requests leave most steps empty, and lone points are invisible. */
export function chartPoints({ startMs, stepMs, values }: FindingChart): { times: number[]; values: number[] } {
  return {
    times: values.flatMap((value, at) => (value === null ? [] : (startMs + (at + 0.5) * stepMs) / 1000)),
    values: values.filter((value) => value !== null),
  }
}

/** `Ongoing since 12:23 (14 min)`, or `Ended: from 12:23 to 12:28 (5 min)`. */
export function timesText({ startMs, endMs, occurrences }: Finding, range: TimeRange): string {
  const isOlder = startMs <= range.startMs
  const start = isOlder ? `before ${momentText(range.startMs)}` : momentText(startMs)
  const minutes = Math.max(1, Math.round(((endMs ?? range.endMs) - startMs) / 60_000))
  const times = endMs === null ? `Ongoing since ${start}` : `Ended: from ${start} to ${momentText(endMs)}`
  const length = isOlder ? '' : ` (${secondsText(minutes * 60)})`
  return times + length + (occurrences > 1 ? `, ${occurrences} times in this range` : '')
}

export interface FindingLink {
  text: string
  url: string
}

const QUERY_PAGES = {
  logql: ['logs', 'Logs'],
  promql: ['metrics', 'Metrics'],
  traceql: ['traces', 'Traces'],
} as const

/** Links that open the query and the example trace of a fact. */
export function evidenceLinks({ query, traceId }: FindingEvidence): FindingLink[] {
  const links: FindingLink[] = []
  if (query) {
    const [page, text] = QUERY_PAGES[query.language]
    links.push({ text, url: href(page, { q: query.text }) })
  }
  if (traceId) links.push({ text: 'Example trace', url: href('traces', { id: traceId }) })
  return links
}

/** The duration in seconds above which a request counts as slow: twice the service's usual p95. */
function slowLimitS({ chart, startMs }: Finding, { p95Seconds: { values } }: ServiceSummary, range: TimeRange): number {
  const stepsBefore = Math.floor((values.length * (startMs - range.startMs)) / (range.endMs - range.startMs))
  const before = values.slice(0, Math.max(0, stepsBefore)).filter((value) => value !== null)
  const median = before.toSorted((a, b) => a - b)[before.length >> 1]
  const usual = median ?? (chart.unit === 'seconds' ? chart.baseline : null) ?? 0
  return Number(Math.max(0.001, 2 * usual).toPrecision(2))
}

/** A database or an outside host has no logs, so the links lead to those of the client that the summary names. */
function peerLinks({ service, summary, affected }: Finding, services: ServiceSummary[]): FindingLink[] {
  const links = [{ text: 'Incoming calls', url: peerUrl(service) }]
  const isNamed = (name: string) => affected.includes(name) && ` ${summary} `.includes(` ${name} `)
  const client = services.find((one) => isNamed(displayNameOf(one)))
  if (!client || !hasData(client.errorLineShare)) return links
  return [
    ...links,
    { text: `Errors of ${displayNameOf(client)}`, url: href('logs', { q: errorLogsQuery(client) }) },
    { text: 'Compare failed spans', url: href('logs', { q: logsQuery(client), view: 'differs' }) },
  ]
}

/** The ways from a finding to the logs and traces of its cause. */
export function findingLinks(finding: Finding, { services, scope }: Report): FindingLink[] {
  const { service, kind } = finding
  const hasTraces = Boolean(server.start?.newestNs.traces)
  // The report of one service cannot tell whether another cause is a service or a database.
  if (!service || (scope.service && scope.service !== service)) return []
  const displayed = withDisplayNames(finding)
  const summary = services.find((one) => displayNameOf(one) === displayed.service)
  if (!summary) return hasTraces && finding.affected.length > 0 ? peerLinks(displayed, services) : []
  const links: FindingLink[] = []
  const add = (isUseful: boolean, text: string, url: string) => isUseful && links.push({ text, url })
  const hasSpans = hasTraces && hasData(summary.requestsPerSecond)
  const hasErrorLogs = hasData(summary.errorLineShare)
  const hasFailures = hasSpans && hasData(summary.failedShare)
  const logs = logsQuery(summary)
  add(hasErrorLogs, 'Error logs', href('logs', { q: errorLogsQuery(summary) }))
  if (kind === 'errors' || kind === 'new_errors') {
    add(hasFailures, 'Failed traces', requestsUrl(summary, 'status = error'))
    const differs = hasErrorLogs
      ? href('logs', { q: logs, view: 'differs' })
      : href('traces', { q: spansQuery(summary, REQUESTS), view: 'differs' })
    add(hasErrorLogs || hasFailures, 'Compare failed spans', differs)
    add(hasErrorLogs || hasFailures, 'Error groups', href('errors', { service, ...filtersOf(summary) }))
  } else if (kind === 'latency') {
    const limitS = slowLimitS(finding, summary, scope.range)
    const { startMs, endMs } = scope.range
    const box = [Math.max(startMs, finding.startMs), Math.round(finding.endMs ?? endMs), limitS, 0]
    const differs = href('traces', { q: spansQuery(summary, REQUESTS), view: 'differs', box: box.join('_') })
    add(hasSpans, 'Slow traces', requestsUrl(summary, `duration > ${limitS}s`))
    add(hasSpans, 'Compare slow spans', differs)
  } else {
    add(hasData(summary.linesPerSecond), kind === 'silence' ? 'Last logs' : 'Service logs', href('logs', { q: logs }))
    add(hasFailures, 'Failed traces', requestsUrl(summary, 'status = error'))
    add(hasSpans && !hasFailures, 'Service traces', requestsUrl(summary))
  }
  return links
}
