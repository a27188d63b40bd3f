// Transformations that make one table of several.

import { columnOf, matches, rowCount, timesOf, titleOf, type Cell, type Column, type DataFrame } from '../frames'
import type { Options } from '../transform'

const refIds = (frames: DataFrame[]): string => frames.map((frame) => frame.refId).join('-')

/** A column without what belonged to one series. */
const general = (column: Column): Column => ({
  ...column,
  title: undefined,
  labels: {},
  settings: { ...column.settings, displayName: undefined },
})

/** Joins tables row by row: rows fit when the columns that all tables have are equal. */
export function merge(frames: DataFrame[]): DataFrame[] {
  if (frames.length < 2) return frames
  const filled = frames.filter((frame) => frame.columns.length > 0)
  if (filled.length === 0) return frames.slice(0, 1)
  const columns = new Map<string, Column>()
  for (const column of filled.flatMap((frame) => frame.columns))
    if (!columns.has(column.name)) columns.set(column.name, general(column))
  const shared = [...columns.keys()].filter((name) =>
    filled.every((frame) => frame.columns.some((column) => column.name === name)),
  )
  if (shared.length === 0) return frames
  type Row = Map<string, { cell: Cell; trend: (number | null)[] | undefined }>
  const groups = new Map<string, Row[]>()
  const rows: Row[] = []
  for (const frame of filled) {
    for (let at = 0; at < rowCount(frame); at += 1) {
      const row: Row = new Map(
        frame.columns.map((column) => [column.name, { cell: column.values[at] ?? null, trend: column.trends?.[at] }]),
      )
      const key = JSON.stringify(shared.map((name) => row.get(name)?.cell ?? null))
      const group = groups.get(key) ?? []
      const fitting = group.filter((known) =>
        [...row].every(([name, { cell }]) => {
          const present = known.get(name)?.cell ?? null
          return present === null || Object.is(present, cell)
        }),
      )
      if (fitting.length === 0) {
        group.push(row)
        rows.push(row)
      }
      for (const known of fitting) for (const [name, one] of row) known.set(name, one)
      groups.set(key, group)
    }
  }
  const merged = [...columns.values()].map((column): Column => ({
    ...column,
    values: rows.map((row) => row.get(column.name)?.cell ?? null),
    trends: column.trends && rows.map((row) => row.get(column.name)?.trend ?? []),
  }))
  return [{ refId: `merge-${refIds(filled)}`, columns: merged }]
}

/** Each row of `left` with each row of `right` that has the same key, as pairs of positions; -1 where one is missing. */
function pairs(left: Cell[], right: Cell[], keepsAll: boolean): [number, number][] {
  const places = new Map<string, number[]>()
  right.forEach((cell, at) => places.set(String(cell), [...(places.get(String(cell)) ?? []), at]))
  const found = left.flatMap((cell, at): [number, number][] =>
    cell === null ? [] : (places.get(String(cell)) ?? []).map((other) => [at, other]),
  )
  if (!keepsAll) return found
  const [lefts, rights] = [new Set(found.map(([at]) => at)), new Set(found.map(([, at]) => at))]
  return [
    ...found,
    ...left.flatMap((_, at): [number, number][] => (lefts.has(at) ? [] : [[at, -1]])),
    ...[...places.values()].flat().flatMap((at): [number, number][] => (rights.has(at) ? [] : [[-1, at]])),
  ]
}

const isAscending = (cells: Cell[]): boolean =>
  cells.every((cell, at) => at === 0 || Number(cell) >= Number(cells[at - 1] ?? -Infinity))

/** Joins frames side by side where the column `byField` is equal, or the time. */
export function joinByField(frames: DataFrame[], options: Options): DataFrame[] {
  if (frames.length < 2) return frames
  const by = options.byField as string | undefined
  const isKey = (column: Column, frame: DataFrame) =>
    by ? matches(column, frame, frames, { id: 'byName', options: by }) : column.type === 'time'
  const parts = frames.flatMap((frame) => {
    const key = frame.columns.find((column) => isKey(column, frame))
    if (!key) return []
    const others = frame.columns
      .filter((column) => column !== key)
      .map((column) => ({
        ...column,
        title: undefined,
        name: column.name === 'Value' && frame.name ? frame.name : column.name,
      }))
    return [{ key, others }]
  })
  const [first, ...rest] = parts
  if (!first) return [{ refId: refIds(frames), columns: [] }]
  const refId = `joinByField-${refIds(frames)}`
  if (options.mode === 'inner' || options.mode === 'outerTabular') {
    if (options.mode === 'inner' && parts.length < frames.length) return [{ refId, columns: [] }]
    const columns = rest.reduce(
      (joined, { key, others }) => {
        const [left] = joined
        const rows = pairs(left?.values ?? [], key.values, options.mode === 'outerTabular')
        const taken = joined.map((column, at) => ({
          ...column,
          values: rows.map(([a, b]) => (a < 0 && at === 0 ? key.values[b] : column.values[a]) ?? null),
        }))
        return [
          ...taken,
          ...others.map((column) => ({ ...column, values: rows.map(([, at]) => column.values[at] ?? null) })),
        ]
      },
      [first.key, ...first.others],
    )
    return [{ refId, columns }]
  }
  const areEqual = rest.every(
    ({ key }) =>
      key.values.length === first.key.values.length && key.values.every((cell, at) => cell === first.key.values[at]),
  )
  if (areEqual && (first.key.type === 'string' || isAscending(first.key.values)))
    return [{ refId, columns: [first.key, ...parts.flatMap(({ others }) => others)] }]
  const keys = [...new Set(parts.flatMap(({ key }) => key.values))]
  if (first.key.type !== 'string') keys.sort((a, b) => Number(a) - Number(b))
  const columns = parts.flatMap(({ key, others }) => {
    const places = new Map(key.values.map((cell, at) => [cell, at]))
    return others.map((column) => ({
      ...column,
      values: keys.map((cell) => column.values[places.get(cell) ?? -1] ?? null),
    }))
  })
  return [{ refId, columns: [{ ...first.key, values: keys }, ...columns] }]
}

/** Time series side by side, so that rows can be calculated; tables stay apart. */
export function aligned(frames: DataFrame[]): DataFrame[] {
  const names = new Set(frames.map((frame) => timesOf(frame)?.name))
  const [name] = names
  return names.size === 1 && name ? joinByField(frames, { byField: name }) : frames
}

/** One table with a column for the time, the series, and the value, newest first. */
export function seriesToRows(frames: DataFrame[]): DataFrame[] {
  const filled = frames.filter((frame) => rowCount(frame) > 0)
  if (filled.length === 0 || filled.some((frame) => frame.columns.length !== 2 || !timesOf(frame))) return frames
  const rows = filled.flatMap((frame) => {
    const value = frame.columns.find((column) => column.type !== 'time')
    const name = frame.name || (value ? titleOf(value, frame) : '')
    return (timesOf(frame)?.values ?? []).map((time, at): Cell[] => [time, name, value?.values[at] ?? null])
  })
  rows.sort((a, b) => Number(b[0]) - Number(a[0]))
  const cells = (at: number) => rows.map((row) => row[at] ?? null)
  const columns = [
    columnOf('Time', 'time', cells(0)),
    columnOf('Metric', 'string', cells(1)),
    columnOf('Value', 'number', cells(2)),
  ]
  return [{ refId: `seriesToRows-${refIds(filled)}`, columns }]
}

/** All columns in one table, as they are. */
export function concatenate(frames: DataFrame[], options: Options): DataFrame[] {
  if (frames.length < 2) return frames
  const columns = frames.flatMap((frame) =>
    frame.columns.map((column): Column => {
      if (!frame.name || options.frameNameMode === 'drop') return column
      if (options.frameNameMode === 'label')
        return { ...column, labels: { ...column.labels, [String(options.frameNameLabel ?? 'frame')]: frame.name } }
      return { ...column, name: column.name === 'Value' ? frame.name : `${frame.name} · ${column.name}` }
    }),
  )
  // Unlike after a join, equal names of times get no numbers.
  const isPlainTime = ({ type, labels }: Column) => type === 'time' && Object.keys(labels).length === 0
  const titled = columns.map((column) => (isPlainTime(column) ? { ...column, title: column.name } : column))
  return [{ refId: `concatenate-${refIds(frames)}`, columns: titled }]
}

/** One row for each time and combination of the labels `join`, with a column for each value of the label `value`. */
export function joinByLabels(frames: DataFrame[], options: Options): DataFrame[] {
  const by = String(options.value ?? '')
  const series = frames.flatMap((frame) =>
    frame.columns.flatMap((column) => (column.type === 'number' ? [{ ...column, times: timesOf(frame)?.values }] : [])),
  )
  const all = [...new Set(series.flatMap((column) => Object.keys(column.labels)))].filter((name) => name !== by)
  const join = ((options.join as string[] | undefined) ?? []).length > 0 ? (options.join as string[]) : all
  const groups = new Map<string, Map<number, Map<string, Cell>>>()
  const names = new Set<string>()
  for (const { labels, values, times } of series) {
    const name = labels[by]
    if (name === undefined) continue
    names.add(name)
    const key = JSON.stringify(join.map((label) => labels[label] ?? ''))
    const byTime = groups.get(key) ?? new Map<number, Map<string, Cell>>()
    groups.set(key, byTime)
    values.forEach((cell, at) => {
      const time = Number(times?.[at] ?? at)
      byTime.set(time, (byTime.get(time) ?? new Map<string, Cell>()).set(name, cell))
    })
  }
  const rows = [...groups].flatMap(([key, byTime]) =>
    [...byTime].sort(([a], [b]) => a - b).map(([, cells]) => ({ labels: JSON.parse(key) as string[], cells })),
  )
  const labelsAt = (at: number) => rows.map(({ labels }) => labels[at] ?? '')
  const cellsOf = (name: string) => rows.map(({ cells }) => cells.get(name) ?? null)
  const columns = [
    ...join.map((label, at) => columnOf(label, 'string', labelsAt(at))),
    ...[...names].map((name) => columnOf(name, 'number', cellsOf(name))),
  ]
  return [{ refId: `joinByLabels-${refIds(frames)}`, columns }]
}
