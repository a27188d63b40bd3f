// The disks of all nodes, for administrators of the server.

import { getJson } from './client'

export interface Disk {
  node: string
  /** `blocks` may have the write-ahead log, too. */
  disk: 'blocks' | 'wal'
  free_bytes: number
  size_bytes: number
  /** Whether pushes are rejected. */
  full: boolean
  /** Null if there is no estimate, or the space lasts for more than a year. */
  full_in_seconds: number | null
  warning: { problem: string; fix: string } | null
}

export interface ClusterDisks {
  disks: Disk[]
  /** Nodes whose disks are missing. */
  unanswered: string[]
}

export const fetchDisks = (signal?: AbortSignal) => getJson<ClusterDisks>('cluster/disks', {}, { signal })
