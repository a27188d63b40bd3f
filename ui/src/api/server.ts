// Calls of the server's own API.

import type { TimeRange } from '../state/time'
import { getJson, getList, send } from './client'

const API = 'trefoil/api/v1/'

export interface ServerStart {
  version: string
  /** Whether requests must name a tenant. */
  tenantRequired: boolean
  /** Most lines in one answer. */
  linesMax: number
  /** Parts that this server has: `patterns`, `alerts`, `documents`. */
  features: string[]
  /** Time of the newest row of each signal in Unix nanoseconds; null without rows. */
  newestNs: { logs: string | null; metrics: string | null; traces: string | null }
  /** The file that the server shows. */
  incident?: Incident
}

/** The manifest of an incident file. */
export interface Incident {
  title: string
  startMs: number
  endMs: number
  createdMs: number
  /** Empty for all. */
  services: string[]
  lines: number
  samples: number
  traces: number
  boards: number
  /** Null if secrets were kept. */
  secretsRemoved: number | null
  alerts: {
    name: string
    labels: Record<string, string>
    startMs: number
    endMs: number | null
    query: string
    annotations: Record<string, string>
  }[]
  warnings: string[]
}

export const fetchStart = (signal?: AbortSignal) => getJson<ServerStart>(`${API}start`, {}, { signal, urgent: true })

export type DocumentKind = 'view' | 'board' | 'folder'

export interface DocumentEntry {
  name: string
  title: string
  /** Comes from a file of the operator. */
  readOnly?: boolean
  /** Name of a dashboard or folder in Grafana's API, where it differs from `name`. */
  uid?: string
  tags?: string[]
  /** Uid of the folder that has the dashboard, or of the folder above a folder. */
  folder?: string
}

export const listDocuments = async (kind: DocumentKind, signal?: AbortSignal): Promise<DocumentEntry[]> =>
  (await getJson<{ documents: DocumentEntry[] }>(`${API}documents/${kind}`, {}, { signal })).documents

export interface StoredDocument<T> {
  content: T
  /** Version, which a change must name. */
  version: string
}

export async function readDocument<T>(
  kind: DocumentKind,
  name: string,
  signal?: AbortSignal,
): Promise<StoredDocument<T>> {
  const response = await send(`${API}documents/${kind}/${encodeURIComponent(name)}`, {}, { signal })
  return { content: (await response.json()) as T, version: response.headers.get('ETag') ?? '' }
}

/** Stores a document. With `version` it fails with status 412 when somebody else changed the document since. */
export async function writeDocument(
  kind: DocumentKind,
  name: string,
  content: unknown,
  version?: string,
): Promise<string> {
  const headers = { 'Content-Type': 'application/json', ...(version && { 'If-Match': version }) }
  const path = `${API}documents/${kind}/${encodeURIComponent(name)}`
  const response = await send(path, {}, { method: 'PUT', headers, body: JSON.stringify(content) })
  return response.headers.get('ETag') ?? ''
}

export interface DocumentVersion {
  version: number
  /** Unknown for versions that were written before there was a history. */
  savedMs?: number
  by?: string
  message?: string
  /** Whether the document was deleted with this version. */
  isDeleted?: boolean
}

/** Versions of a dashboard that can be restored, newest first. */
export const listVersions = async (name: string, signal?: AbortSignal): Promise<DocumentVersion[]> =>
  (await getJson<{ versions: DocumentVersion[] }>(`${API}versions/board/${encodeURIComponent(name)}`, {}, { signal }))
    .versions

export const readVersion = <T>(name: string, version: number, signal?: AbortSignal): Promise<T> =>
  getJson<T>(`${API}versions/board/${encodeURIComponent(name)}/${version}`, {}, { signal })

export const deleteDocument = (kind: DocumentKind, name: string) =>
  send(`${API}documents/${kind}/${encodeURIComponent(name)}`, {}, { method: 'DELETE' })

export interface FieldValues {
  name: string
  origin: 'label' | 'metadata' | 'line' | 'resource' | 'span' | 'intrinsic'
  parser?: string
  distinct: number
  /** How far the shares of the values lie apart, from 0 to 1; absent without a second selection. */
  differs?: number
  /** Value, rows with it in the first selection, and in the second. */
  values: [string, number, number][]
}

export interface FieldsAnswer {
  /** Rows that were scanned in the first and in the second selection. */
  rows: [number, number]
  fields: FieldValues[]
}

export interface Selection {
  query: string
  range: TimeRange
}

const nanoseconds = (ms: number) => `${Math.round(ms)}000000`

/** Values of all fields, and how they differ from those of a second selection. */
export function fetchFieldValues(
  signalName: 'logs' | 'traces',
  first: Selection,
  second?: Selection,
  signal?: AbortSignal,
): Promise<FieldsAnswer> {
  const params = {
    signal: signalName,
    query: first.query,
    start: nanoseconds(first.range.startMs),
    end: nanoseconds(first.range.endMs),
    vs_query: second?.query,
    vs_start: second && nanoseconds(second.range.startMs),
    vs_end: second && nanoseconds(second.range.endMs),
  }
  return getList<FieldsAnswer>(`${API}fields`, params, signal)
}

/** A service that began to run a version. */
export interface Deployment {
  service: string
  version: string
  /** Version that ran before; empty if it is unknown. */
  previous: string
  timeMs: number
  /** The text that was reported with the deployment. */
  text: string
}

export interface DeploymentList {
  /** Oldest first. */
  deployments: Deployment[]
  /** What a limit has left out. */
  notes?: string[]
}

/** Deployments of a service in a range, or those of all services if `service` is empty. */
export function fetchDeployments(
  { startMs, endMs }: TimeRange,
  service: string,
  signal?: AbortSignal,
): Promise<DeploymentList> {
  const params = { start: nanoseconds(startMs), end: nanoseconds(endMs), service: service || undefined }
  return getJson<DeploymentList>(`${API}deployments`, params, { signal })
}

export interface ServiceCalls {
  client: string
  server: string
  requestsPerSecond: number
  failuresPerSecond: number
  connectionType: string
  /** Only in the calls of one service. */
  p95Seconds?: number
}

/** Requests from and to a service. If `service` is empty, those between all services, without the costly durations. */
export async function fetchServiceCalls(
  { startMs, endMs }: TimeRange,
  service: string,
  signal?: AbortSignal,
): Promise<ServiceCalls[]> {
  const params = {
    start: nanoseconds(startMs),
    end: nanoseconds(endMs),
    ...(service ? { service } : { durations: 'false' }),
  }
  return (await getList<{ calls: ServiceCalls[] }>(`${API}service-map`, params, signal)).calls
}
