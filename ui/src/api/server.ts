// Calls of the server's own API.

import type { TimeRange } from '../state/time'
import { getJson } from './client'

export const API = 'trefoil/api/v1/'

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

export const nanoseconds = (ms: number) => `${Math.round(ms)}000000`

/** A service that began to run a version. */
export interface Deployment {
  service: string
  version: string
  /** The name with the place, if other services have the name too. */
  displayName?: string
  /** Version that ran before; empty if it is unknown. */
  previous: string
  timeMs: number
  /** The text that was reported with the deployment. */
  text: string
}

/** A change of Trefoil itself that keeps data from arriving, such as a new ingest rule. */
export interface OwnChange {
  text: string
  timeMs: number
  /** The services whose data it may concern. */
  services: string[]
}

export interface DeploymentList {
  /** Oldest first. */
  deployments: Deployment[]
  changes?: OwnChange[]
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
