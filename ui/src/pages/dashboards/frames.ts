// Data of a panel: tables with columns, as Grafana's transformations expect them.

import type { Labels } from '../../api/series'
import type { Zone } from '../../state/zone'
import { reduced } from './calculations'
import type { FieldSettings, Override } from './model'

export type Cell = string | number | null

export interface Column {
  /** `Time`, `Value`, or the label that it holds. */
  name: string
  type: 'time' | 'number' | 'string'
  labels: Labels
  values: Cell[]
  settings: FieldSettings
  /** Name that the query gives to its series. */
  legend?: string | undefined
  /** Title that it had among all columns, before others were left out. */
  title?: string | undefined
  /** Step of the query that gave these values. Queries of one panel may have different steps. */
  stepS?: number | undefined
  /** Points over time behind each value, for tables that draw them. */
  trends?: (number | null)[][] | undefined
}

export interface DataFrame {
  refId: string
  name?: string | undefined
  columns: Column[]
}

/** The facts that tables need about the dashboard and its reader. */
export interface Context {
  /** Puts variables into a text. */
  fill: (text: string) => string
  zone: Zone
}

export const isNumber = (cell: Cell): cell is number => typeof cell === 'number' && Number.isFinite(cell)

export const columnOf = (name: string, type: Column['type'], values: Cell[]): Column => ({
  name,
  type,
  labels: {},
  values,
  settings: {},
})

export const rowCount = (frame: DataFrame): number =>
  Math.max(0, ...frame.columns.map((column) => column.values.length))

export const timesOf = (frame: DataFrame): Column | undefined => frame.columns.find((column) => column.type === 'time')

const pairsText = (labels: Labels): string =>
  Object.keys(labels)
    .sort()
    .map((name) => `${name}="${labels[name]}"`)
    .join(', ')

/** The only label that any column of the frames has. */
function onlyLabel(frames: DataFrame[]): string | undefined {
  const names = new Set(frames.flatMap((frame) => frame.columns.flatMap((column) => Object.keys(column.labels))))
  return names.size === 1 ? [...names][0] : undefined
}

function numbered(column: Column, frame: DataFrame): string {
  const same = frame.columns.filter((one) => one.name === column.name)
  // Settings make copies of a column, but not of its values.
  const at = same.findIndex((one) => one === column || one.values === column.values)
  return same.length > 1 ? `${column.name} ${at + 1}` : column.name
}

/** Name of a column for people: its own, that of the query, or what sets it apart from the others. */
export function titleOf(column: Column, frame: DataFrame, frames: DataFrame[] = [frame]): string {
  if (column.settings.displayName) return column.settings.displayName
  if (column.title) return column.title
  if (column.legend) return column.legend
  if (column.type === 'time' && Object.keys(column.labels).length === 0) return numbered(column, frame)
  const parts: string[] = []
  const isNamed = frames.some((one) => one.name !== frames[0]?.name) && Boolean(frame.name)
  if (isNamed) parts.push(frame.name ?? '')
  if (column.name !== 'Value') parts.push(column.name)
  const single = onlyLabel(frames)
  const labels = single
    ? column.labels[single]
    : Object.keys(column.labels).length > 0
      ? `{${pairsText(column.labels)}}`
      : undefined
  if (labels) parts.push(labels)
  if (parts.length === 0 && frame.name) parts.push(frame.name)
  const title = parts.join(' ') || column.name
  return title === column.name ? numbered(column, frame) : title
}

/** A regular expression of a dashboard: `/…/flags`, or a text that begins and ends a name, as Grafana reads it. */
export function patternOf(text: string): RegExp | undefined {
  const parts = /^\/(.*)\/([a-z]*)$/s.exec(text)
  try {
    return parts ? new RegExp(parts[1] ?? '', parts[2]?.replace('g', '')) : new RegExp(`^${text}$`)
  } catch {
    return undefined
  }
}

interface ValueCondition {
  reducer?: string
  op?: string
  value?: number
}

/** Whether a calculation over a column fulfils a condition, such as `allIsZero` or `max` above a limit. */
function hasValue({ values }: Column, { reducer, op = 'eq', value }: ValueCondition): boolean {
  if (!reducer) return false
  const found = reduced(values, reducer)
  if (reducer === 'allIsNull' || reducer === 'allIsZero') return found === 'true'
  const isMissing = found === null || value === undefined || value === null
  const [a, b] = [Number(found), Number(value)]
  const isEqual = String(found) === String(value ?? null)
  if (isMissing) return op === 'neq' ? !isEqual : isEqual
  const holds: Record<string, boolean> = { gte: a >= b, gt: a > b, lte: a <= b, lt: a < b, neq: !isEqual }
  return holds[op] ?? isEqual
}

/** Finds columns by a matcher of an override or a transformation. */
export function matches(column: Column, frame: DataFrame, frames: DataFrame[], matcher: Override['matcher']): boolean {
  const { id, options } = matcher
  const names = () => [column.name, titleOf(column, frame, frames)]
  const isListed = (wanted: string[]) =>
    names().some((name) => wanted.includes(name)) ||
    (column.type === 'time' && !wanted.includes('Value') && wanted.some((name) => /^time$/i.test(name)))
  switch (id) {
    case 'byName':
      return isListed([String(options)])
    case 'byNames': {
      const { names: wanted = [], mode } = (options ?? {}) as { names?: string[]; mode?: string }
      return isListed(wanted) !== (mode === 'exclude')
    }
    case 'byRegexp':
      return patternOf(String(options))?.test(titleOf(column, frame, frames)) ?? false
    case 'byRegexpOrNames': {
      const { names: wanted = [], pattern = '' } = (options ?? {}) as { names?: string[]; pattern?: string }
      return isListed(wanted) || (patternOf(pattern)?.test(titleOf(column, frame, frames)) ?? false)
    }
    case 'byType':
      return column.type === options
    case 'byTypes':
      return Array.isArray(options) && options.includes(column.type)
    case 'numeric':
      return column.type === 'number'
    case 'byFrameRefID':
      return frame.refId === options
    case 'byValue':
      return column.type === 'number' && hasValue(column, (options ?? {}) as ValueCondition)
    default:
      return false
  }
}
