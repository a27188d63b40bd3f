// The fields of log lines, and a search for their values in the whole range.

import { countQuery, joinedParsers, missingParser, type FieldName } from '../language/logql'
import { containingRegex, quoted } from '../language/tokens'
import type { TimeRange } from '../state/time'
import { fetchLogValues, type DetectedField } from './loki'
import { parseQuery } from './syntax'

export interface LogField extends FieldName {
  distinct: number
  type: string
}

export interface ValueCount {
  value: string
  count: number
}

/** The labels, and then the other fields that the server has detected. */
export function logFields(labels: { label: string; cardinality: number }[], detected: DetectedField[]): LogField[] {
  const known = new Set(labels.map(({ label }) => label))
  // The server reads the level of every line; a field of that name would say the same again.
  const others = detected.filter(({ label }) => !known.has(label) && label !== 'level')
  return [
    ...labels.map(({ label, cardinality }): LogField => ({
      name: label,
      origin: 'label',
      distinct: cardinality,
      type: 'string',
    })),
    ...others.map(({ label, cardinality, parsers, type }): LogField => {
      const parser = joinedParsers(...(parsers ?? [])) || undefined
      return { name: label, origin: parser ? 'line' : 'metadata', parser, distinct: cardinality, type }
    }),
  ]
}

/** The `limit` most frequent values that contain `wanted`, with exact counts. */
export async function searchLogValues(
  query: string,
  field: FieldName,
  { wanted, limit, range }: { wanted: string; limit: number; range: TimeRange },
  signal: AbortSignal,
): Promise<ValueCount[]> {
  const syntax = await parseQuery(query, 'logql')
  const matching = wanted && ` | ${field.name}=~${quoted(containingRegex(wanted))}`
  const counts = countQuery(syntax, range.endMs - range.startMs, [field.name], missingParser(syntax, field) + matching)
  const found = await fetchLogValues(`topk(${limit}, ${counts})`, range.endMs, { signal })
  return found
    .map(({ labels, value }) => ({ value: labels[field.name] ?? '', count: value }))
    .sort((a, b) => b.count - a.count || a.value.localeCompare(b.value))
}
