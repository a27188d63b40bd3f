// The server's diagnosis: ranked findings and the figures of all services.

import type { TimeRange } from '../state/time'
import { getJson, send } from './client'

const API = 'trefoil/api/v1/findings'

export type FindingKind =
  | 'errors'
  | 'latency'
  | 'network'
  | 'unreachable'
  | 'retries'
  | 'queue_lag'
  | 'restarts'
  | 'oom_kills'
  | 'saturation'
  | 'traffic_drop'
  | 'traffic_surge'
  | 'silence'
  | 'new_errors'
  | 'missing_operation'

export interface FindingEvidence {
  text: string
  /** Time of an event, such as a deployment. */
  timeMs: number | null
  query: { language: 'logql' | 'promql' | 'traceql'; text: string } | null
  traceId: string | null
  /** The time that the sentence is about. Incident files of earlier releases have none. */
  startMs?: number | null
  endMs?: number | null
}

export interface FindingChart {
  title: string
  unit: 'share' | 'seconds' | 'per_second' | 'bytes' | 'cores' | 'number'
  /** Start of the first step. */
  startMs: number
  stepMs: number
  values: (number | null)[]
  baseline: number | null
}

export type FindingServices = Pick<Finding, 'service' | 'affected' | 'candidates'>

export interface Finding {
  /** The same for each occurrence of a problem, whatever the range. */
  id: string
  /** The service, database or host that is the cause; empty if the finding is about the whole system. */
  service: string
  kind: FindingKind
  state: 'ongoing' | 'ended'
  section: 'now' | 'earlier' | 'worth_a_look'
  /** The cause in a few words. Incident files of earlier releases have none. */
  headline?: string
  summary: string
  /** How the cause was found. `sign` is the fact about the cause, unless the summary states that fact. */
  cause?: { basis: 'traced' | 'named' | 'measured' | 'own_change' | 'simultaneous' | 'unknown'; sign: string | null }
  /** The id of the finding that probably describes the same incident. */
  partOf?: string | null
  confidence: 'strong' | 'weak'
  /** Start and end of the latest occurrence. */
  startMs: number
  endMs: number | null
  occurrences: number
  isExpected: boolean
  affected: string[]
  /** Other possible causes, the likeliest first. */
  candidates: string[]
  /** The unique names, if one of these services shares its name. */
  displayNames?: FindingServices
  evidence: FindingEvidence[]
  chart: FindingChart
}

/** A figure of a service. It has no values if the service sends no such data. */
export interface Trend {
  /** The value over the last `recentSeconds` of the report. */
  recent: number | null
  /** Values at equal distances over the range. */
  values: (number | null)[]
}

/** A service. It has the optional fields if other services have its name too. */
export interface NamedService {
  name: string
  /** The name with the place, as in `api (staging)`. */
  displayName?: string
  place?: Partial<Record<'namespace' | 'service_namespace' | 'cluster' | 'environment', string>>
  /** The LogQL selector of its lines, and the TraceQL condition on its spans. */
  selectors?: { lines: string; spans: string }
}

export interface ServiceSummary extends NamedService {
  /** Whether its requests were counted from spans. */
  hasSpans?: boolean
  /** LogQL for the lines behind `failedShare` and `errorLineShare`, if its requests were counted from its logs. */
  accessLog?: { failedRequests: string; errorLines: string }
  requestsPerSecond: Trend
  failedShare: Trend
  p95Seconds: Trend
  linesPerSecond: Trend
  errorLineShare: Trend
}

/** The subject of a diagnosis. Empty texts select everything. */
export interface Scope {
  range: TimeRange
  service: string
  environment: string
  namespace: string
}

export interface Report {
  /** The request that this report answers. */
  scope: Scope
  findings: Finding[]
  services: ServiceSummary[]
  /** The time that the recent figures of services cover. In a long range, it is one step. */
  recentSeconds: number
  /** Sentences about data that was sampled or missing. */
  notes: string[]
  /** Kinds of data that the diagnosis lacked, each with a phrase such as "no request data for web". */
  unexamined: { kind: string; services: string[]; text: string }[]
  /** Sentences about the limits of every diagnosis. */
  limits: string
  environments: string[]
  namespaces: string[]
}

/** Names the time that the recent figures of services cover, such as "the last five minutes". */
export function recentText({ recentSeconds }: Pick<Report, 'recentSeconds'>): string {
  if (recentSeconds >= 7200) return `the last ${Math.round(recentSeconds / 3600)} hours`
  return recentSeconds > 300 ? `the last ${Math.round(recentSeconds / 60)} minutes` : 'the last five minutes'
}

export async function fetchReport(scope: Scope, signal: AbortSignal): Promise<Report> {
  const params = {
    start: `${Math.round(scope.range.startMs)}000000`,
    end: `${Math.round(scope.range.endMs)}000000`,
    service: scope.service || undefined,
    environment: scope.environment || undefined,
    namespace: scope.namespace || undefined,
  }
  return { ...(await getJson<Omit<Report, 'scope'>>(API, params, { signal, urgent: true })), scope }
}

/** Marks a finding as expected for all users of the tenant, or removes the mark. */
export const setExpected = (id: string, isExpected: boolean) =>
  send(`${API}/expected/${encodeURIComponent(id)}`, {}, { method: isExpected ? 'PUT' : 'DELETE' })

/** Whether a figure is above zero at any time of the range. */
export const hasData = (trend: Trend | undefined): boolean => trend?.values.some(Boolean) ?? false

/** The mean of a figure over the range. Steps without a value count as zero. */
export const meanOf = ({ values }: Trend): number =>
  values.reduce((sum: number, value) => sum + (value ?? 0), 0) / (values.length || 1)

export const displayNameOf = ({ name, displayName }: NamedService): string => displayName ?? name

/** The finding with the unique names of its services. */
export const withDisplayNames = (finding: Finding): Finding => ({ ...finding, ...finding.displayNames })

/** The services that cause an ongoing incident, and those that are affected by one. */
export function rolesOf(findings: Finding[]): Map<string, 'cause' | 'affected'> {
  const ongoing = findings.filter(({ section }) => section === 'now')
  const roles = new Map<string, 'cause' | 'affected'>(ongoing.map(({ service }) => [service, 'cause']))
  for (const name of ongoing.flatMap(({ affected }) => affected)) if (!roles.has(name)) roles.set(name, 'affected')
  return roles
}
