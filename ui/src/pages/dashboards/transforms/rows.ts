// Transformations of rows: which there are, their order, groups and summaries.

import { calculationTitle, reduced } from '../calculations'
import {
  columnOf,
  isNumber,
  matches,
  patternOf,
  rowCount,
  timesOf,
  titleOf,
  type Cell,
  type Column,
  type DataFrame,
} from '../frames'
import type { Options } from '../transform'

/** Puts the rows of a frame into the order of `positions`, which may leave some out. */
const picked = (frame: DataFrame, places: number[]): DataFrame => ({
  ...frame,
  columns: frame.columns.map((column) => ({
    ...column,
    values: places.map((at) => column.values[at] ?? null),
    trends: column.trends && places.map((at) => column.trends?.[at] ?? []),
  })),
})
const placesOf = (frame: DataFrame): number[] => Array.from({ length: rowCount(frame) }, (_, at) => at)

const compareTexts = new Intl.Collator('en', { sensitivity: 'base' }).compare

/** A missing number counts as zero, and a missing text comes last. */
function compare(a: Cell, b: Cell, type: Column['type']): number {
  if (type !== 'string') return (Number(a) || 0) - (Number(b) || 0)
  return a && b ? compareTexts(String(a), String(b)) : Number(!a) - Number(!b)
}

export function sortBy(frames: DataFrame[], options: Options): DataFrame[] {
  const [sort] = (options.sort ?? options.fields ?? []) as { field?: string; displayName?: string; desc?: boolean }[]
  const wanted = sort?.field ?? sort?.displayName
  return frames.map((frame) => {
    const column = frame.columns.find((one) => titleOf(one, frame) === wanted)
    if (!column) return frame
    const sign = sort?.desc ? -1 : 1
    const places = placesOf(frame)
    places.sort((a, b) => sign * compare(column.values[a] ?? null, column.values[b] ?? null, column.type))
    return picked(frame, places)
  })
}

export function limit(frames: DataFrame[], options: Options): DataFrame[] {
  const most = Number(options.limitField ?? 10)
  return frames.map((frame) => {
    const places = placesOf(frame)
    return picked(frame, most >= 0 ? places.slice(0, most) : places.slice(most))
  })
}

export function groupBy(frames: DataFrame[], options: Options): DataFrame[] {
  type Field = { operation?: string | null; aggregations?: string[] }
  const fields = (options.fields ?? {}) as Record<string, Field>
  const keys = Object.keys(fields).filter((name) => fields[name]?.operation === 'groupby')
  if (keys.length === 0) return frames
  return frames.flatMap((frame) => {
    const grouping = frame.columns.filter((column) =>
      matches(column, frame, frames, { id: 'byNames', options: { names: keys } }),
    )
    if (grouping.length === 0) return []
    const groups = new Map<string, number[]>()
    for (const at of placesOf(frame)) {
      const key = JSON.stringify(grouping.map((column) => column.values[at] ?? null))
      groups.set(key, [...(groups.get(key) ?? []), at])
    }
    const rows = [...groups.values()]
    const first = grouping.map((column) => ({
      ...column,
      title: undefined,
      legend: undefined,
      labels: {},
      values: rows.map(([at = 0]) => column.values[at] ?? null),
    }))
    const summaries = frame.columns.flatMap((column) => {
      const shown = titleOf(column, frame, frames)
      const title = fields[shown] ? shown : (column.settings.displayName ?? column.name)
      const { operation, aggregations = [] } = fields[title] ?? fields[column.name] ?? {}
      if (operation !== 'aggregate' && !(operation === 'groupby' && aggregations.join() === 'count')) return []
      return aggregations.map((name) => {
        const values = rows.map((places) =>
          reduced(
            places.map((at) => column.values[at] ?? null),
            name,
          ),
        )
        const isCount = /count/i.test(name)
        return columnOf(`${title} (${name})`, isCount ? 'number' : column.type, values)
      })
    })
    return [{ refId: frame.refId, columns: [...first, ...summaries] }]
  })
}

interface Filter {
  fieldName?: string
  config?: { id?: string; options?: { value?: unknown; from?: unknown; to?: unknown } }
}

function holds(cell: Cell, { config }: Filter): boolean {
  const { value, from, to } = config?.options ?? {}
  switch (config?.id) {
    case 'greater':
      return Number(cell) > Number(value)
    case 'greaterOrEqual':
      return Number(cell) >= Number(value)
    case 'lower':
      return Number(cell) < Number(value)
    case 'lowerOrEqual':
      return Number(cell) <= Number(value)
    case 'between':
      return Number(cell) > Number(from) && Number(cell) < Number(to)
    case 'equal':
      return String(cell) === String(value)
    case 'notEqual':
      return String(cell) !== String(value)
    case 'substring':
      return String(cell).toLowerCase().includes(String(value).toLowerCase())
    case 'notSubstring':
      return !String(cell).toLowerCase().includes(String(value).toLowerCase())
    case 'isNull':
      return cell === null
    case 'isNotNull':
      return cell !== null
    case 'regex':
      try {
        return new RegExp(String(value)).test(String(cell))
      } catch {
        return false
      }
    default:
      return false
  }
}

export function filterByValue(frames: DataFrame[], options: Options): DataFrame[] {
  const filters = (options.filters ?? []) as Filter[]
  if (filters.length === 0) return frames
  const needsAll = options.match === 'all'
  return frames.map((frame) => {
    const tests = filters.map((filter) => {
      const column = frame.columns.find((one) => titleOf(one, frame, frames) === filter.fieldName)
      return (at: number) => column !== undefined && holds(column.values[at] ?? null, filter)
    })
    const isFound = (at: number) => (needsAll ? tests.every((test) => test(at)) : tests.some((test) => test(at)))
    return picked(
      frame,
      placesOf(frame).filter((at) => isFound(at) === (options.type !== 'exclude')),
    )
  })
}

export function filterByRefId(frames: DataFrame[], options: Options): DataFrame[] {
  const [include, exclude] = [options.include, options.exclude].map((text) =>
    text ? patternOf(String(text)) : undefined,
  )
  return frames.filter((frame) => !exclude?.test(frame.refId) && (include?.test(frame.refId) ?? true))
}

const typeOf = (cells: Cell[], otherwise: Column['type']): Column['type'] => {
  const found = cells.find((cell) => cell !== null)
  return found === undefined ? otherwise : typeof found === 'number' ? 'number' : 'string'
}

/** One row for each series with the chosen calculations, or one row for all. */
export function reduce(frames: DataFrame[], options: Options): DataFrame[] {
  const names = (options.reducers ?? ['max']) as string[]
  if (names.length === 0) return frames
  const matcher = options.fields as { id: string; options?: unknown } | undefined
  const isUsed = (column: Column, frame: DataFrame) =>
    matcher
      ? matches(column, frame, frames, matcher)
      : column.type !== 'time' || (options.includeTimeField === true && options.mode === 'reduceFields')
  if (options.mode === 'reduceFields') {
    return frames.flatMap((frame) => {
      const columns = frame.columns
        .filter((column) => isUsed(column, frame))
        .flatMap((column) =>
          names.map((name): Column => {
            const values = [reduced(column.values, name)]
            const labels = names.length > 1 ? { ...column.labels, reducer: calculationTitle(name) } : column.labels
            return { ...column, labels, values, type: /^(first|last)/.test(name) ? column.type : 'number' }
          }),
        )
      return columns.length > 0 ? [{ ...frame, columns }] : []
    })
  }
  const series = frames.flatMap((frame) =>
    frame.columns.filter((column) => isUsed(column, frame)).map((column) => ({ column, frame })),
  )
  if (series.length === 0) return []
  const labels = options.labelsToFields ? [...new Set(series.flatMap(({ column }) => Object.keys(column.labels)))] : []
  const titles = series.map(({ column, frame }) =>
    options.labelsToFields ? column.name : titleOf(column, frame, frames),
  )
  const columns = [
    columnOf('Field', 'string', titles),
    ...labels.map((name) =>
      columnOf(
        name,
        'string',
        series.map(({ column }) => column.labels[name] ?? null),
      ),
    ),
    ...names.map((name) => {
      const values = series.map(({ column }) => reduced(column.values, name) ?? NaN)
      return columnOf(calculationTitle(name), typeOf(values, 'number'), values)
    }),
  ]
  return [{ refId: `reduce-${frames.map((frame) => frame.refId).join('-')}`, columns }]
}

const EMPTY_CELLS: Record<string, Cell> = { null: null, zero: 0, true: 'true', false: 'false' }

/** A table with a row and a column for each value of two columns. */
export function groupingToMatrix(frames: DataFrame[], options: Options): DataFrame[] {
  const [frame] = frames
  if (!frame || frames.length !== 1) return frames
  const [byColumn, byRow, byValue] = ['columnField', 'rowField', 'valueField'].map((name, at) =>
    String(options[name] || (at === 2 ? 'Value' : 'Time')),
  )
  const find = (name: string | undefined) =>
    frame.columns.find((column) => matches(column, frame, frames, { id: 'byName', options: name }))
  const [across, down, value] = [find(byColumn), find(byRow), find(byValue)]
  if (!across || !down || !value) return frames
  const rows = [...new Set(down.values)]
  const { [String(options.emptyValue)]: empty = '' } = EMPTY_CELLS
  const cells = new Map(value.values.map((cell, at) => [JSON.stringify([across.values[at], down.values[at]]), cell]))
  const columns = [...new Set(across.values)].map((name) => ({
    ...columnOf(
      String(name),
      value.type,
      rows.map((row) => cells.get(JSON.stringify([name, row])) ?? empty),
    ),
    settings: { ...value.settings, displayName: undefined },
  }))
  return [{ refId: frame.refId, columns: [{ ...down, name: `${byRow}\\${byColumn}`, values: rows }, ...columns] }]
}

/** One row for each series, with its labels and its points as a small chart. */
export function timeSeriesTable(frames: DataFrame[], options: Options): DataFrame[] {
  const refIds = [...new Set(frames.map((frame) => frame.refId))]
  return refIds.map((refId) => {
    const { stat = 'lastNotNull' } = (options[refId] ?? {}) as { stat?: string }
    const series = frames
      .filter((frame) => frame.refId === refId && timesOf(frame))
      .flatMap((frame) => frame.columns.filter((column) => column.type === 'number'))
    const labels = [...new Set(series.flatMap((column) => Object.keys(column.labels)))]
    const trend: Column = {
      ...columnOf(
        refIds.length > 1 ? `Trend #${refId}` : 'Trend',
        'number',
        series.map((column) => reduced(column.values, stat)),
      ),
      trends: series.map((column) => column.values.map((cell) => (isNumber(cell) ? cell : null))),
    }
    const columns = labels.map((name) =>
      columnOf(
        name,
        'string',
        series.map((column) => column.labels[name] ?? ''),
      ),
    )
    return { refId, columns: [...columns, trend] }
  })
}

/** A frame for each series of a wide table, or one table for all. */
export function prepareTimeSeries(frames: DataFrame[], options: Options): DataFrame[] {
  if (options.format !== 'many' && options.format !== 'multi') return frames
  return frames.flatMap((frame) => {
    const times = timesOf(frame)
    if (!times) return []
    const texts = frame.columns.filter((column) => column.type === 'string')
    return frame.columns
      .filter((column) => column.type === 'number')
      .flatMap((column) => {
        const groups = new Map<string, number[]>()
        for (const at of placesOf(frame)) {
          const key = JSON.stringify(texts.map((text) => text.values[at] ?? ''))
          groups.set(key, [...(groups.get(key) ?? []), at])
        }
        return [...groups].map(([key, places]) => {
          const values = JSON.parse(key) as string[]
          const labels = {
            ...column.labels,
            ...Object.fromEntries(texts.map((text, at) => [text.name, values[at] ?? ''])),
          }
          return picked({ ...frame, columns: [times, { ...column, labels }] }, places)
        })
      })
  })
}

/** Splits each frame into one for each combination of values in the chosen columns. */
export function partitionByValues(frames: DataFrame[], options: Options): DataFrame[] {
  const wanted = (options.fields ?? []) as string[]
  const naming = (options.naming ?? {}) as { asLabels?: boolean; append?: boolean; withNames?: boolean }
  const asLabels = naming.asLabels ?? true
  return frames.flatMap((frame) => {
    const keys = frame.columns.filter((one) => wanted.includes(one.name) || wanted.includes(titleOf(one, frame)))
    if (keys.length === 0) return [frame]
    const kept = frame.columns.filter((one) => options.keepFields || !keys.includes(one))
    const parts = new Map<string, { pairs: [string, string][]; rows: number[] }>()
    for (const row of placesOf(frame)) {
      const pairs = keys.map((key): [string, string] => [key.name, String(key.values[row] ?? '')])
      const id = JSON.stringify(pairs)
      const part = parts.get(id) ?? { pairs, rows: [] }
      part.rows.push(row)
      parts.set(id, part)
    }
    return [...parts.values()].map(({ pairs, rows }) => {
      const words = pairs.map(([name, value]) => (naming.withNames ? `${name}=${value}` : value))
      const name = asLabels ? frame.name : [...(naming.append && frame.name ? [frame.name] : []), ...words].join(' ')
      const labels = asLabels ? Object.fromEntries(pairs) : {}
      const columns = kept.map((one) => ({ ...one, title: undefined, labels: { ...one.labels, ...labels } }))
      return picked({ ...frame, name, columns }, rows)
    })
  })
}

/** Turns rows into columns, which the values of the first column name. */
export function transpose(frames: DataFrame[], options: Options): DataFrame[] {
  return frames.map((frame) => {
    const [first] = frame.columns
    const heads = first?.type === 'number' ? undefined : first
    const rest = frame.columns.filter((one) => one !== heads)
    const type = rest.every((one) => one.type === 'number') ? 'number' : 'string'
    const titles = columnOf(
      String(options.firstFieldName || 'Field'),
      'string',
      rest.map((one) => titleOf(one, frame)),
    )
    const columns = placesOf(frame).map((row): Column => {
      const cells = rest.map(({ values }) => values[row] ?? null)
      const values = cells.map((cell) => (type === 'string' ? String(cell ?? '') : cell))
      const labels = { [heads?.name ?? 'row']: String(heads ? (heads.values[row] ?? '') : row + 1) }
      return { ...columnOf(String(options.restFieldsName || 'Value'), type, values), labels }
    })
    return { ...frame, columns: [titles, ...columns] }
  })
}
