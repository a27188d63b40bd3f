// Variables that every dashboard has.

import type { TimeRange } from '../../state/time'
import type { Zone } from '../../state/zone'
import type { Dashboard } from './model'
import { patternText } from './timePattern'
import type { Values, VariableState } from './variables'

const entryOf = (name: string, builtIn: NonNullable<VariableState['builtIn']>): [string, VariableState] => [
  name,
  { variable: { name, type: 'constant' }, options: [], chosen: [], error: '', builtIn },
]

/** A time in milliseconds, or in a format such as `date`, `date:seconds` or `date:YYYY-MM`. */
function timeText(ms: number, format: string, zone: Zone): string {
  if (!format.startsWith('date')) return String(Math.round(ms))
  const pattern = format.slice('date:'.length) || 'iso'
  if (pattern === 'iso') return new Date(ms).toISOString()
  return patternText(ms, pattern === 'seconds' ? 'X' : pattern, zone)
}

/** Adds `$__from`, `$__to` and `$__dashboard` to the values. */
export const withBuiltIns = (values: Values, { title, uid }: Dashboard, range: TimeRange, zone: Zone): Values =>
  new Map([
    ...values,
    entryOf('__from', (format) => timeText(range.startMs, format, zone)),
    entryOf('__to', (format) => timeText(range.endMs, format, zone)),
    entryOf('__dashboard', (format, field) => {
      const text = (field === 'uid' ? uid : title) ?? ''
      return format === 'percentencode' || format === 'address' ? encodeURIComponent(text) : text
    }),
  ])
