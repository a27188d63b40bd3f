// Stored views, dashboards and folders.

import { getJson, send } from './client'
import { API } from './server'

export type DocumentKind = 'view' | 'dashboard' | 'folder'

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

const versionsPath = (name: string) => `${API}versions/dashboard/${encodeURIComponent(name)}`

/** Versions of a dashboard that can be restored, newest first. */
export const listVersions = async (name: string, signal?: AbortSignal): Promise<DocumentVersion[]> =>
  (await getJson<{ versions: DocumentVersion[] }>(versionsPath(name), {}, { signal })).versions

export const readVersion = <T>(name: string, version: number, signal?: AbortSignal): Promise<T> =>
  getJson<T>(`${versionsPath(name)}/${version}`, {}, { signal })

export const deleteDocument = (kind: DocumentKind, name: string) =>
  send(`${API}documents/${kind}/${encodeURIComponent(name)}`, {}, { method: 'DELETE' })
