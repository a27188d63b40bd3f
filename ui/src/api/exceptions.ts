// Exceptions as OpenTelemetry attaches them to log lines and spans.

import type { Line } from './loki'
import { firstOf, HTTP_STATUS } from './semconv'
import type { Labels } from './series'
import type { Span } from './tempo'

export interface Exception {
  type: string
  message: string
  stackTrace: string
}

/** The names in log lines have `_` as their separator, and those in spans a dot. */
function exceptionIn(attributes: Labels, separator: string): Exception | undefined {
  const [type = '', message = '', stackTrace = ''] = ['type', 'message', 'stacktrace'].map(
    (part) => attributes[`exception${separator}${part}`],
  )
  return type || message || stackTrace ? { type, message, stackTrace } : undefined
}

export const exceptionOfLine = (line: Line): Exception | undefined => exceptionIn(line.metadata, '_')

/**
 * The last exception of a span, which is the one that ended it. Newer SDKs send it as one of the span's log `lines`. A failed span
 * without one has what its status says.
 */
export function exceptionOfSpan(span: Span, lines: Line[] = []): Exception | undefined {
  const { events, attributes, isError, statusMessage } = span
  const sources = [attributes, ...events.map((event) => event.attributes)]
  const own = sources.map((one) => exceptionIn(one, '.')).findLast(Boolean)
  const logged = lines.map(exceptionOfLine).findLast((one) => one && (!own || one.type === own.type))
  const found = own?.stackTrace ? own : (logged ?? own)
  if (found) return { ...found, message: found.message || statusMessage }
  if (!isError) return undefined
  const code = firstOf(attributes, HTTP_STATUS)
  const message = statusMessage || (Number(code) >= 400 ? `HTTP ${code}` : (attributes['error.type'] ?? ''))
  return { type: '', message, stackTrace: '' }
}

/** Characters of an exception that a row shows. */
const TEXT_CHARS_MAX = 300

/** One line such as `NullPointerException: customer is null`, without the package of the type. */
export const exceptionText = ({ type, message }: Exception): string =>
  [type.split('.').at(-1), message.split('\n', 1)[0]].filter(Boolean).join(': ').slice(0, TEXT_CHARS_MAX)
