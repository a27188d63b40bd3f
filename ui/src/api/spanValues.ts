// A search for the values of a field of spans in the whole range.

import { containingRegex } from '../language/tokens'
import type { TimeRange } from '../state/time'
import { getJson } from './client'
import type { ValueCount } from './logValues'
import { attributeText, type Attribute } from './tempo'
import { API } from './tempoTags'

export interface SpanValueCount extends ValueCount {
  /** The value in the syntax of TraceQL, which has its type. */
  literal: string
}

const KEYWORD_FIELD = /^(span:)?(status|kind)$/

/** A condition that all values with `wanted` fulfil. Regular expressions match only strings. */
function searchCondition(field: string, wanted: string): string {
  const matches = `${field} =~ ${JSON.stringify(containingRegex(wanted))}`
  if (!field.includes('.')) return matches
  return /^[1-9]\d{0,17}$/.test(wanted)
    ? `${matches} || ${field} >= ${wanted}`
    : `${matches} || ${field} = true || ${field} = false`
}

/** The values that contain `wanted`, the most frequent first. The server says so if it leaves out rare ones. */
export async function searchSpanValues(
  spanset: string,
  field: string,
  { wanted, range }: { wanted: string; range: TimeRange },
  signal: AbortSignal,
): Promise<SpanValueCount[]> {
  const isKeyword = KEYWORD_FIELD.test(field)
  const search = wanted && !isKeyword ? ` | { ${searchCondition(field, wanted)} }` : ''
  const q = `${spanset}${search} | count_over_time() by (${field})`
  const params = { q, start: range.startMs / 1000, end: range.endMs / 1000, partial: 'true' }
  type Answer = { series?: { labels?: Attribute[]; value?: number }[] }
  const { series = [] } = await getJson<Answer>(`${API}metrics/query`, params, { signal })
  return series
    .map(({ labels, value: count = 0 }) => {
      const typed = labels?.[0]?.value
      const value = attributeText(typed)
      const isBare = isKeyword || value === 'nil' || (typed?.stringValue === undefined && !typed?.arrayValue)
      return { value, count, literal: isBare ? value : JSON.stringify(value) }
    })
    .filter(({ value, count }) => count > 0 && value.toLowerCase().includes(wanted.toLowerCase()))
    .sort((a, b) => b.count - a.count || a.value.localeCompare(b.value))
}
