// Content of a panel as a table, for files.

import type { Line } from '../../api/loki'
import type { FileColumn } from '../../state/files'
import { timesOf } from './frames'
import type { Panel } from './model'
import { shownSeries } from './panels/series'
import { shownColumns } from './panels/table'
import { singleValues } from './panels/values'
import type { ShownFrame } from './settings'

const SINGLE = new Set(['stat', 'gauge', 'bargauge', 'piechart'])

function linesTable(lines: Line[]): FileColumn[] {
  const fields = lines.map((line) => ({ ...line.labels, ...line.metadata, ...line.parsed }))
  const names = [...new Set(fields.flatMap((one) => Object.keys(one)))].sort()
  return [
    { title: 'time', isTime: true, cells: lines.map((line) => line.ms) },
    { title: 'line', cells: lines.map((line) => line.text) },
    ...names.map((title) => ({ title, cells: fields.map((one) => one[title] ?? null) })),
  ]
}

/** Series side by side, with one row for each time. */
function seriesTable(frames: ShownFrame[]): FileColumn[] {
  const series = shownSeries(frames)
  const times = [...new Set(series.flatMap((one) => one.times.map(Number)))].sort((a, b) => a - b)
  const columns = series.map(({ name, column, times: own }) => {
    const places = new Map(own.map((ms, at) => [Number(ms), at]))
    return { title: name || 'value', cells: times.map((ms) => column.values[places.get(ms) ?? -1] ?? null) }
  })
  return [{ title: 'time', isTime: true, cells: times }, ...columns]
}

export function panelTable(panel: Panel, frames: ShownFrame[], lines: Line[]): FileColumn[] {
  if (panel.type === 'logs' || (frames.length === 0 && lines.length > 0)) return linesTable(lines)
  if (SINGLE.has(panel.type)) {
    const values = singleValues(panel, frames)
    return [
      { title: 'name', cells: values.map((one) => one.name) },
      { title: 'value', cells: values.map((one) => one.cell) },
      { title: 'text', cells: values.map((one) => one.text) },
    ]
  }
  if (panel.type === 'table' || !frames.some(timesOf))
    return shownColumns(panel, frames).map((column) => ({
      title: column.title,
      isTime: column.type === 'time',
      cells: column.values,
    }))
  return seriesTable(frames)
}
