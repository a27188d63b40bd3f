// Tables of `| stats`. The server sends their cells as a vector, row after row.

import type { TimeRange } from '../state/time'
import { getJson } from './client'
import { numberOf, type Labels } from './series'

export interface LogTable {
  /** Names of the columns of labels, and of those of numbers. */
  by: string[]
  statistics: string[]
  /** An empty cell is null. */
  rows: { labels: string[]; values: (number | null)[] }[]
  warnings: string[]
}

export interface TableAnswer {
  data: {
    columns?: { by: string[]; statistics: string[] }
    result: { metric: Labels; value: [number, string] }[]
  }
  warnings?: string[]
}

/** Rows of a query that has no limit of its own. */
const ROWS = 1000

export function tableOf({ data, warnings = [] }: TableAnswer): LogTable {
  const { by = [], statistics = [] } = data.columns ?? {}
  const rows: LogTable['rows'] = []
  for (let at = 0; statistics.length > 0 && at < data.result.length; at += statistics.length) {
    const cells = data.result.slice(at, at + statistics.length)
    const labels = new Map(Object.entries(cells[0]?.metric ?? {}))
    const values = cells.map(({ value }) => numberOf(value[1])).map((value) => (Number.isNaN(value) ? null : value))
    rows.push({ labels: by.map((name) => labels.get(name) ?? ''), values })
  }
  return { by, statistics, rows, warnings }
}

export async function fetchLogTable(query: string, range: TimeRange, signal: AbortSignal): Promise<LogTable> {
  const [start, end] = [range.startMs, range.endMs].map((ms) => `${Math.round(ms)}000000`)
  return tableOf(await getJson<TableAnswer>('loki/api/v1/query_range', { query, start, end, limit: ROWS }, { signal }))
}

/** Whether the server has left out rows that the query did not exclude with its own `| limit`. */
export const isCut = (table: LogTable): boolean =>
  table.warnings.some((text) => text.startsWith('these are the first '))
