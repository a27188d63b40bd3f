// The retention of all tenants, for administrators of the server.

import { getJson, send } from './client'

/** Data of one tenant and signal that the next run deletes. */
export interface ExpiredData {
  tenant: string
  entries: number
  /** Size before compression. */
  bytes: number
  oldest_ms: number
  newest_ms: number
  is_estimate: boolean
}

export interface SignalRetention {
  signal: 'logs' | 'metrics' | 'traces'
  /** As in the key `retention`, such as `30d or 200GB`, or `forever`. */
  retention: string
  selector_rules: number
  stored_bytes: number
  oldest_ms: number | null
  /** Null if too little has arrived for an estimate. */
  bytes_in_a_year: number | null
  expired: ExpiredData[]
}

export interface RetentionReport {
  signals: SignalRetention[]
  free_space_bytes: number
  /** The limit on all signals together, or 0. */
  total_bytes: number
  /** Whether the first start has chosen that limit. */
  is_total_default: boolean
  /** Whether the server's file names the retention, so that none can be stored. */
  is_set_by_file: boolean
  tenants_with_overrides: number
  interval_seconds: number
  notes: string[]
}

/** With `proposed`, the report shows the effect of that value of `retention`, and nothing is changed. */
export const fetchRetention = (proposed: string, signal?: AbortSignal) =>
  getJson<RetentionReport>('trefoil/api/v1/retention', { retention: proposed }, { signal })

/** Stores `value` as the retention of the installation. The limits that it does not name stay. */
export async function storeRetention(value: string): Promise<void> {
  await send('trefoil/api/v1/retention', { retention: value }, { method: 'PUT' })
}
