// The ways from a finding to the data of its cause, and the one to take first.

import {
  displayNameOf,
  hasData,
  withDisplayNames,
  type Finding,
  type FindingEvidence,
  type FindingKind,
  type Report,
  type ServiceSummary,
} from '../api/findings'
import { server } from '../api/info.svelte'
import { href } from '../state/route.svelte'
import type { TimeRange } from '../state/time'
import { exampleText, queryText } from './findingWords'
import {
  errorLogsQuery,
  filtersOf,
  logsQuery,
  peerUrl,
  REQUESTS,
  requestsUrl,
  serviceUrl,
  slowLinesUrl,
  spansQuery,
} from './serviceLinks'

export interface FindingLink {
  text: string
  url: string
}

/** `example` and `query` are those of the fact that the summary states. */
type ActionName = 'example' | 'query' | 'errorLogs' | 'logs' | 'traces' | 'compare' | 'errorGroups'
type Actions = Partial<Record<ActionName, FindingLink | false>>

/** The main action of a finding is the first of these that it has, or else its first action. */
const MAIN_ACTIONS: Record<FindingKind, ActionName[]> = {
  // One trace shows the exception, or where the time went, and has the log lines of that request.
  errors: ['example', 'query', 'errorLogs', 'traces'],
  latency: ['example', 'traces'],
  network: ['example'],
  unreachable: ['example', 'errorLogs'],
  retries: ['example'],
  queue_lag: ['example'],
  missing_operation: ['example'],
  // The last lines of a process say why it ended.
  restarts: ['logs'],
  oom_kills: ['logs'],
  silence: ['logs'],
  // No single request explains these.
  saturation: ['query'],
  traffic_drop: ['query'],
  traffic_surge: ['query'],
  new_errors: ['query', 'errorGroups'],
}

const QUERY_PAGES = { logql: 'logs', promql: 'metrics', traceql: 'traces' } as const

function factActions({ query, traceId }: FindingEvidence): Actions {
  return {
    ...(query && { query: { text: queryText(query), url: href(QUERY_PAGES[query.language], { q: query.text }) } }),
    ...(traceId && { example: { text: `Open ${exampleText(query)}`, url: href('traces', { id: traceId }) } }),
  }
}

/** The duration in seconds above which a request counts as slow: twice the service's usual p95. */
function slowLimitS({ chart, startMs }: Finding, { p95Seconds: { values } }: ServiceSummary, range: TimeRange): number {
  const stepsBefore = Math.floor((values.length * (startMs - range.startMs)) / (range.endMs - range.startMs))
  const before = values.slice(0, Math.max(0, stepsBefore)).filter((value) => value !== null)
  const median = before.toSorted((a, b) => a - b)[before.length >> 1]
  const usual = median ?? (chart.unit === 'seconds' ? chart.baseline : null) ?? 0
  return Number(Math.max(0.001, 2 * usual).toPrecision(2))
}

const errorLogsOf = (service: ServiceSummary): FindingLink | false =>
  hasData(service.errorLineShare) && {
    text: `Error logs of ${displayNameOf(service)}`,
    url: href('logs', { q: errorLogsQuery(service) }),
  }

/** A database or an outside host has no logs, so the links lead to those of the client that the summary names. */
function peerActions({ service, summary, affected }: Finding, services: ServiceSummary[]): Actions {
  const traces = { text: `All calls to ${service}`, url: peerUrl(service) }
  const isNamed = (name: string) => affected.includes(name) && ` ${summary} `.includes(` ${name} `)
  const client = services.find((one) => isNamed(displayNameOf(one)))
  if (!client || !hasData(client.errorLineShare)) return { traces }
  const compare = { text: 'Compare failed spans', url: href('logs', { q: logsQuery(client), view: 'differs' }) }
  return { traces, errorLogs: errorLogsOf(client), compare }
}

function serviceActions(finding: Finding, summary: ServiceSummary, range: TimeRange): Actions {
  const { service, kind } = finding
  const link = (what: string, url: string) => ({ text: `${what} of ${displayNameOf(summary)}`, url })
  const hasSpans = Boolean(server.start?.newestNs.traces && summary.hasSpans) && hasData(summary.requestsPerSecond)
  const errorLogs = errorLogsOf(summary)
  const failed =
    hasSpans && hasData(summary.failedShare) && link('Failed traces', requestsUrl(summary, 'status = error'))
  const spanComparison = { q: spansQuery(summary, REQUESTS), view: 'differs' }
  if (kind === 'errors' || kind === 'new_errors') {
    if (!errorLogs && !failed) return {}
    const url = errorLogs ? href('logs', { q: logsQuery(summary), view: 'differs' }) : href('traces', spanComparison)
    const errorGroups = link('Error groups', href('errors', { service, ...filtersOf(summary) }))
    return { errorLogs, traces: failed, compare: { text: 'Compare failed spans', url }, errorGroups }
  }
  if (kind === 'latency') {
    const limitS = slowLimitS(finding, summary, range)
    const box = [Math.max(range.startMs, finding.startMs), Math.round(finding.endMs ?? range.endMs), limitS, 0].join(
      '_',
    )
    return {
      errorLogs,
      logs: summary.accessLog !== undefined && link('Slow requests', slowLinesUrl(summary)),
      traces: hasSpans && link('Slow traces', requestsUrl(summary, `duration > ${limitS}s`)),
      compare: hasSpans && { text: 'Compare slow spans', url: href('traces', { ...spanComparison, box }) },
    }
  }
  const logs = link(kind === 'silence' ? 'Last logs' : 'Logs', href('logs', { q: logsQuery(summary) }))
  return {
    errorLogs,
    logs: hasData(summary.linesPerSecond) && logs,
    traces: failed || (hasSpans && link('Traces', requestsUrl(summary))),
  }
}

function causeActions(finding: Finding, { services, scope }: Report): Actions {
  // The report of one service cannot tell whether another cause is a service or a database.
  if (!finding.service || (scope.service && scope.service !== finding.service)) return {}
  const displayed = withDisplayNames(finding)
  const summary = services.find((one) => displayNameOf(one) === displayed.service)
  if (summary) return serviceActions(finding, summary, scope.range)
  return server.start?.newestNs.traces && finding.affected.length > 0 ? peerActions(displayed, services) : {}
}

export interface FindingView {
  main: FindingLink | undefined
  others: FindingLink[]
  /** The evidence without the fact that the summary states. */
  facts: (FindingEvidence & { links: FindingLink[] })[]
}

const isLink = (link: FindingLink | false | undefined): link is FindingLink => Boolean(link)

/** The actions and the evidence of a finding. No address is linked twice outside the menu of other actions. */
export function viewOf(finding: Finding, report: Report): FindingView {
  const headline = finding.evidence.find(
    ({ text, timeMs }) => !timeMs && finding.summary.startsWith(text.replace(/\.$/, '')),
  )
  const actions = { ...(headline && factActions(headline)), ...causeActions(finding, report) }
  const ranked = [...MAIN_ACTIONS[finding.kind].map((name) => actions[name]), ...Object.values(actions)].filter(isLink)
  const [main, ...others] = ranked.filter(({ text }, at) => ranked.findIndex((one) => one.text === text) === at)

  const linked = new Set([main?.url])
  const facts: FindingView['facts'] = []
  for (const fact of finding.evidence.filter((one) => one !== headline)) {
    // The list of traces that a query opens is a better way to an example than one more link.
    const { query, example } = factActions(fact)
    const offered = fact.query?.language === 'traceql' ? [query] : [query, example]
    const links = offered.filter(isLink).filter(({ url }) => !linked.has(url))
    for (const { url } of links) linked.add(url)
    facts.push({ ...fact, links })
  }
  return { main, others, facts }
}

/** The page of a service that a finding names. The report of one service has no rows for the others. */
export function urlOfService(displayName: string, finding: Finding, { services }: Report): string {
  const namesOf = ({ service, affected, candidates }: Finding) => [service, ...affected, ...candidates]
  const name = namesOf(finding)[namesOf(withDisplayNames(finding)).indexOf(displayName)] ?? displayName
  return serviceUrl(services.find((one) => displayNameOf(one) === displayName) ?? name)
}
