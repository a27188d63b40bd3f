// Names and figures of the page Usage.

import type { IngestRule } from '../../api/ingestRules'
import type { Usage, UsageRow } from '../../api/usage'
import { percentText, shortCount } from '../../state/units'

export const NOUNS = {
  logs: { title: 'Logs', rows: 'Lines', streams: 'Streams' },
  metrics: { title: 'Metrics', rows: 'Samples', streams: 'Series' },
  traces: { title: 'Traces', rows: 'Spans', streams: 'Streams' },
}

export const GROUPS = { service: 'Service', team: 'Team', metric: 'Metric', pattern: 'Log pattern' }

/** `+12 %`, `−5 %`, `×30`, or `new` if there was nothing before. */
export function growthText(now: number, before: number): string {
  if (before === 0) return now > 0 ? 'new' : '0 %'
  const change = now / before - 1
  if (change >= 9) return `×${shortCount(now / before)}`
  return Math.abs(change) < 0.001 ? '0 %' : (change > 0 ? '+' : '−') + percentText(Math.abs(change))
}

export const actionText = ({ action, rate }: IngestRule): string =>
  rate === undefined ? action : `keep ${percentText(rate)} of`

export function rowTitle({ name }: UsageRow, { by, teamLabel }: Usage): string {
  if (name) return name
  return by === 'pattern' ? '(other lines)' : `(no ${by === 'team' ? `${teamLabel} label` : by})`
}

/** Who has read a row, the latest first. */
export const readsOf = ({ lastRead }: UsageRow): { reader: string; ms: number }[] =>
  (['query', 'dashboard', 'rule'] as const)
    .map((reader) => ({ reader, ms: lastRead[`${reader}Ms`] ?? 0 }))
    .filter(({ ms }) => ms > 0)
    .sort((a, b) => b.ms - a.ms)

/** The present month in UTC and those before it, in the form `2026-12`. */
export function lastMonths(nowMs: number, count: number): string[] {
  const now = new Date(nowMs)
  return Array.from({ length: count }, (_, back) =>
    new Date(Date.UTC(now.getUTCFullYear(), now.getUTCMonth() - back)).toISOString().slice(0, 7),
  )
}
