// Traces behind the values of a histogram.

import { histogramSelector } from '../language/promql'
import type { TimeRange } from '../state/time'
import { fetchExemplars } from './prometheus'
import { parseLeniently } from './syntax'

/** A value of a histogram with the trace that it was measured in. */
export interface TraceMark {
  ms: number
  value: number
  id: string
}

const MARKS_MAX = 100

/** The largest values behind a query over a histogram that name their traces. */
export async function fetchTraceMarks(query: string, range: TimeRange, signal: AbortSignal): Promise<TraceMark[]> {
  const selector = histogramSelector(await parseLeniently(query, 'promql'))
  const found = selector ? await fetchExemplars(selector, range, signal) : []
  return found
    .flatMap(({ ms, value, labels }) => {
      const id = labels.trace_id ?? labels.traceID ?? labels.traceId
      return id ? [{ ms, value, id }] : []
    })
    .sort((a, b) => b.value - a.value)
    .slice(0, MARKS_MAX)
}
