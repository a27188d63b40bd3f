// The text of a row: the message of its line first, and then the other fields as pairs.

import { exceptionOfLine, exceptionText } from '../api/exceptions'
import { isJson } from '../api/jsonText'
import { textFields } from '../api/lineFields'
import type { Line } from '../api/loki'
import { shownText } from '../api/shownText'

/** How a list shows its lines: by message and fields, as they were written, or only by their columns. */
export type LineMode = 'message' | 'raw' | 'none'

/** Stands for the line in the `displayedFields` of a panel, as in Grafana. */
export const LINE_FIELD = '___LOG_LINE_BODY___'

export interface RowText {
  message: string
  /** Begins with its separator from the message. */
  pairs: string
}

/** The row has the level and the exception already, and the fields of OTLP itself say nothing at a glance. */
const UNLISTED =
  /^(detected_level|severity_(text|number)|(trace_)?flags|observed_timestamp|event_name|(scope|exception|telemetry)_.*|__.*)$/
/** Longer lines are dumps, whose parsing would delay the list. */
const PARSED_CHARS_MAX = 20_000

const pairText = ([name, value]: [string, string]) => `${name}=${/[\s"]/.test(value) ? JSON.stringify(value) : value}`

/** The message of a line, and the fields of its text that the message lacks. */
function parts(line: Line): [message: string, fields: [string, string][]] {
  const { text, description } = line
  if (description?.message === undefined || text.length > PARSED_CHARS_MAX) return [line.shown, []]
  // The fields of a cut line, or of one with text behind its object, are not all that it says.
  if (text.trimStart().startsWith('{') && !isJson(text)) return [line.shown, []]
  const listed = textFields(line).filter(({ isListed }) => isListed)
  return [description.message, listed.map(({ name, value }) => [name, value])]
}

export function rowText(line: Line, mode: LineMode, columns: string[]): RowText {
  if (mode === 'none') return { message: '', pairs: '' }
  const [own, fields] = mode === 'raw' ? [line.shown, []] : parts(line)
  const metadata = Object.entries(line.metadata).filter(([name]) => !line.description?.unlistedMetadata?.includes(name))
  const listed = mode === 'raw' ? [] : [...new Map([...fields, ...metadata])]
  const pairs = listed.filter(([name, value]) => value && !UNLISTED.test(name) && !columns.includes(name))
  // The text of a line often says nothing of its exception.
  const exception = exceptionOfLine(line)
  const summary = exception ? exceptionText(exception) : ''
  const message = shownText(own.includes(summary) ? own : summary.includes(own) ? summary : `${summary} · ${own}`)
  const text = shownText(pairs.map(pairText).join(' '))
  return message ? { message, pairs: text && `  ${text}` } : { message: text ? '' : line.shown, pairs: text }
}
