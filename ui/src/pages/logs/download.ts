// Files of log lines: text, JSON lines or a table.

import { fieldValue } from '../../api/lineFields'
import type { Line } from '../../api/loki'
import { csvOf } from '../../state/files'

export type Format = 'txt' | 'json' | 'csv'

const OWN_NAMES = ['time', 'timestamp_ns', 'line']

/** Returns the name of a field in a file. A name that the file uses itself gets the suffix that LogQL gives to a repeated label. */
function nameInFile(name: string, names: Set<string>): string {
  if (!OWN_NAMES.includes(name)) return name
  let free = `${name}_extracted`
  while (names.has(free)) free += '_extracted'
  return free
}

const timeText = (line: Line) => new Date(line.ms).toISOString()

/** The labels of a line, and the columns that the list reads from its text. */
function fieldsOf(line: Line, shownColumns: string[]): Record<string, string> {
  const cells = shownColumns.map((name) => [name, fieldValue(line, name)] as const).filter(([, value]) => value)
  return { ...line.labels, ...line.metadata, ...line.parsed, ...Object.fromEntries(cells) }
}

/** A table has `shownColumns` before the other fields. With `hasOnlyColumns`, it has only the time and these columns. */
export function fileOf(lines: Line[], format: Format, shownColumns: string[], hasOnlyColumns = false): string {
  if (format === 'txt') return lines.map((line) => line.text).join('\n') + '\n'
  const rows = lines.map((line) => ({ line, fields: fieldsOf(line, shownColumns) }))
  const names = new Set([...shownColumns, ...rows.flatMap(({ fields }) => Object.keys(fields))])
  if (format === 'json') {
    const entries = rows.map(({ line, fields }) => ({
      time: timeText(line),
      timestamp_ns: line.ns,
      line: line.text,
      ...Object.fromEntries(Object.entries(fields).map(([name, value]) => [nameInFile(name, names), value])),
    }))
    return entries.map((entry) => JSON.stringify(entry)).join('\n') + '\n'
  }
  const columns = hasOnlyColumns ? shownColumns : [...new Set([...shownColumns, ...[...names].sort()])]
  const message = (text: string) => (hasOnlyColumns ? [] : [text])
  const cells = rows.map(({ line, fields }) => [
    timeText(line),
    ...message(line.text),
    ...columns.map((name) => fields[name] ?? ''),
  ])
  return csvOf([['time', ...message('line'), ...columns.map((name) => nameInFile(name, names))], ...cells])
}
