// How much data each service, team, metric and log pattern sends, and when it was last read.

import type { SignalName } from '../language/resource'
import { getJson, getText, type Params } from './client'
import type { IngestRule } from './ingestRules'

export interface Volume {
  /** Before compression. */
  bytes: number
  rows: number
  series: number
}

export interface UsageRow extends Volume {
  /** Empty for data without the label, and for lines without a pattern. */
  name: string
  /** The service of a pattern. */
  service?: string
  /** The least and the most rows, if the estimate may be far off. */
  rowsBetween?: [number, number]
  /** Whether nobody has asked for the data. Rules over all services may still read it. */
  unread: boolean
  /** The period of equal length before this one. */
  previous: Volume
  points: number[]
  lastRead: Record<'queryMs' | 'dashboardMs' | 'ruleMs', number | null>
  queries: string[]
  /** `retention` has entries of `retention_stream`. */
  proposals: { retention: { period: string }[]; ingestRules: IngestRule[] }
}

export interface Usage {
  signal: SignalName
  by: 'service' | 'team' | 'metric' | 'pattern'
  teamLabel: string
  startMs: number
  endMs: number
  stepMs: number
  /** Null if the server does not record reads. */
  readsSinceMs: number | null
  total: Volume
  totalRowsBetween?: [number, number]
  previousTotal: Volume
  /** Bytes in each step. */
  points: number[]
  /** Includes the rows beyond the limit. */
  rowCount: number
  rows: UsageRow[]
  warnings?: string[]
}

const PATH = 'trefoil/api/v1/usage'

export const fetchUsage = (params: Params, signal?: AbortSignal) => getJson<Usage>(PATH, params, { signal })

/** `month` has the form `2026-12`. */
export const fetchUsageCsv = (month: string) => getText(`${PATH}/csv`, { month })
