// Calls of the Server page: agents, slow queries, the cluster, the configuration and the metrics of the process.

import { getJson, getList, getText } from './client'

const API = 'trefoil/api/v1/'

/** The status report of an agent. */
export interface AgentReport {
  name: string
  version: string
  startedMs: number
  reportedMs: number
  /** Whether its next report is overdue. */
  isSilent: boolean
  sources: number
  /** Read since its start. */
  lines: number
  bytes: number
  /** Bytes in its sources that are still to be read. */
  lagBytes: number
  /** Bytes that it has read and this server has not confirmed. */
  waitingBytes: number
  refusedLines: number
  errors: string[]
}

export interface AgentList {
  agents: AgentReport[]
  /** The kinds of agents that the list never has. */
  infos?: string[]
  warnings?: string[]
}

export const fetchAgents = (signal?: AbortSignal): Promise<AgentList> =>
  getJson<AgentList>(`${API}agents`, {}, { signal })

export interface SlowQuery {
  language: 'logql' | 'promql' | 'traceql'
  query: string
  /** Duration of the slowest run. */
  seconds: number
  runs: number
  lastMs: number
}

export const fetchSlowQueries = async (signal?: AbortSignal): Promise<SlowQuery[]> =>
  (await getList<{ queries: SlowQuery[] }>(`${API}slow-queries`, {}, signal)).queries

export interface Member {
  id: string
  state: string
  address: string
  zone?: string
  /** Time of its last heartbeat. */
  timestamp: string
}

/** Nodes of the cluster; a single process is its only one. */
export const fetchMembers = async (signal?: AbortSignal): Promise<Member[]> =>
  (await getJson<{ shards: Member[] }>('ring', {}, { signal })).shards

export const fetchServices = (signal?: AbortSignal) => getText('services', {}, { signal })
export const fetchConfig = (mode: string, signal?: AbortSignal) =>
  getText('config', { mode: mode || undefined }, { signal })
export const fetchTenantLimits = (signal?: AbortSignal) => getText('config/tenant/v1/limits', {}, { signal })
export const fetchLogLevel = (signal?: AbortSignal) => getText('log_level', {}, { signal })
export const setLogLevel = (level: string) => getText('log_level', { log_level: level }, { method: 'POST' })

export interface ClusterStatus {
  /** Everything that needs a person. `text` has the nodes, the cause and the fix. */
  findings?: { kind: string; summary: string; text: string; guide: string }[]
}

/** Figures of one process over the last day. */
export interface NodeHistory {
  node: string
  /** Unix seconds, ascending. */
  times: number[]
  /** Counters are totals since the start of the process. */
  values: Record<string, (number | null)[]>
}

export const fetchHistory = (signal?: AbortSignal) =>
  getJson<{ nodes: NodeHistory[]; unanswered: string[] }>('cluster/history', {}, { signal })

export const fetchClusterStatus = (signal?: AbortSignal) => getJson<ClusterStatus>('cluster/status', {}, { signal })

export interface MetricSample {
  name: string
  labels: Record<string, string>
  value: number
}

/** Metrics of the process itself. */
export async function fetchProcessMetrics(signal?: AbortSignal): Promise<MetricSample[]> {
  const text = await getText('metrics', {}, { signal, headers: { Accept: 'text/plain' } })
  const samples: MetricSample[] = []
  for (const line of text.split('\n')) {
    const found = /^([a-zA-Z_:][\w:]*)(?:\{(.*)\})? (\S+)/.exec(line)
    if (!found || line.startsWith('#')) continue
    const labels: Record<string, string> = {}
    for (const [, name, value] of (found[2] ?? '').matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g))
      labels[name ?? ''] = value ?? ''
    samples.push({ name: found[1] ?? '', labels, value: Number(found[3]) })
  }
  return samples
}
