// Scrape targets of the server and of all agents.

import { getJson, type Params } from './client'

export interface Target {
  scrapePool: string
  scrapeUrl: string
  labels: Record<string, string>
  health: string
  lastError: string
  lastScrape: string
  lastScrapeDuration: number
  /** Absent if the server scrapes the target. */
  agent?: string
  /** The node of a cluster that scrapes the target. */
  node?: string
}

export interface ScrapePool {
  name: string
  up: number
  down: number
  unknown: number
  error: string
  emptyReason: string
}

export interface TargetList {
  activeTargets: Target[]
  pools: ScrapePool[]
  rejectedObjects: { kind: string; name: string; reason: string }[]
  warnings: string[]
}

export async function fetchTargets(filter: Params, signal: AbortSignal): Promise<TargetList> {
  type Answer = { data: Partial<TargetList>; warnings?: string[] }
  const { data, warnings = [] } = await getJson<Answer>(
    'prometheus/api/v1/targets',
    { state: 'active', ...filter },
    { signal },
  )
  return { activeTargets: [], pools: [], rejectedObjects: [], ...data, warnings }
}
