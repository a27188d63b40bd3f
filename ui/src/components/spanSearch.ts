// Searches for the spans from which calls are estimated.

import { getJson } from '../api/client'
import { attributesOf, type Attribute } from '../api/tempo'
import type { TimeRange } from '../state/time'
import { peerOf, type SampledSpan } from './callSample'

/** Most spans of each trace. */
const SPANS = 100

interface SearchAnswer {
  traces?: { spanSets?: { spans?: { spanID?: string; durationNanos?: string; attributes?: Attribute[] }[] }[] }[]
}

/** The spans that the TraceQL query `q` selects in each of the newest `limit` traces. */
export async function searchSpans(
  q: string,
  { startMs, endMs }: TimeRange,
  limit: number,
  signal: AbortSignal,
): Promise<SampledSpan[][]> {
  const params = { q, start: Math.floor(startMs / 1000), end: Math.ceil(endMs / 1000), limit, spss: SPANS }
  const { traces = [] } = await getJson<SearchAnswer>('tempo/api/search', params, { signal })
  return traces.map(({ spanSets = [] }) =>
    spanSets
      .flatMap(({ spans = [] }) => spans)
      .map(({ spanID = '', durationNanos = '0', attributes }) => {
        const values = attributesOf(attributes)
        return { id: spanID, seconds: Number(durationNanos) / 1e9, peer: peerOf(values), values }
      }),
  )
}
