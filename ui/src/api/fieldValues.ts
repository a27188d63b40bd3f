// The values of fields, and how they differ between two selections.

import type { TimeRange } from '../state/time'
import { getList } from './client'
import { API, nanoseconds } from './server'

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
