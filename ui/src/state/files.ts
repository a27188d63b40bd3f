// Files of tables that people save.

import { isoText } from './time'

/** The places where a spreadsheet may see a formula. In many locales it splits at semicolons, and then ignores the quotes. */
const FORMULA_START = /((?:^|[;\t\r\n])(?:[^\S\t\r\n]|")*)(?=[-=+@＝＋－＠])/g
const NEGATIVE_NUMBER = /^-\d[\d.]*(e[+-]?\d+)?$/

/** A cell of CSV, with an apostrophe before each formula. Negative numbers stay numbers. */
export function csvCell(value: string): string {
  const safe = NEGATIVE_NUMBER.test(value) ? value : value.replace(FORMULA_START, "$1'")
  return /[",\n\r]/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe
}

export const csvOf = (rows: string[][]): string => rows.map((row) => row.map(csvCell).join(',')).join('\n') + '\n'

export type TableFormat = 'csv' | 'json'

export interface FileColumn {
  title: string
  /** Whether the cells are Unix milliseconds. */
  isTime?: boolean
  cells: (string | number | null)[]
}

/** A table as a file. Numbers are whole, times are in UTC, and equal titles are numbered. */
export function tableFile(columns: FileColumn[], format: TableFormat): string {
  const length = Math.max(0, ...columns.map((column) => column.cells.length))
  const titles = columns.map(({ title }, at) => {
    const before = columns.slice(0, at).filter((other) => other.title === title).length
    return before > 0 ? `${title} ${before + 1}` : title
  })
  const cellOf = ({ isTime, cells }: FileColumn, at: number) => {
    const cell = cells[at] ?? null
    if (typeof cell !== 'number') return cell
    return isTime ? new Date(cell).toISOString() : cell
  }
  const rows = Array.from({ length }, (_, at) => columns.map((column) => cellOf(column, at)))
  if (format === 'csv') return csvOf([titles, ...rows.map((row) => row.map((cell) => String(cell ?? '')))])
  return JSON.stringify(
    rows.map((row) => Object.fromEntries(row.map((cell, at) => [titles[at] ?? '', cell]))),
    null,
    2,
  )
}

/** A name for a file: the title with the time of the range's end. */
export const fileName = (title: string, endMs: number, format: string): string =>
  `${title.replace(/[^\p{L}\p{N}]+/gu, '-').replace(/^-|-$/g, '') || 'data'}-${isoText(endMs, 'UTC').slice(0, 16).replace(/[ :]/g, '-')}.${format}`
