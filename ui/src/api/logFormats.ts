// The common formats of plain lines. The server's table has the expressions, so a line shows the fields that a query extracts.

import { SvelteSet } from 'svelte/reactivity'

export interface LogFormat {
  /** A line has the format if the first one matches. The others add fields. */
  parsers: { expression: string; stage: string }[]
  /** Only access logs have routes, which these replacements make of paths. */
  route?: { replacements: [expression: string, text: string][]; stage: string }
  level?: { field: string; prefixes: [prefix: string, level: string][]; stage: string }
}

export interface FormatReading {
  format: LogFormat
  fields: { name: string; value: string; parser: string }[]
  /** The further lines of an entry, such as a stack trace, which no expression reads. */
  rest: string
  /** The level that the format implies, and the stages that give it to lines without one. */
  level?: { name: string; parser: string }
}

const LINE_CHARS_MAX = 16 << 10

/** Lines can be drawn before the table has arrived, and are then drawn again. */
const formats = new SvelteSet<LogFormat>()
const compiled = new Map<string, RegExp>()

export function setLogFormats(table: LogFormat[]): void {
  if (formats.size === 0) table.forEach((format) => formats.add(format))
}

export const hasLogFormats = (): boolean => formats.size > 0

/** Whether the parsers of a format contain this stage. */
export const isFormatStage = (text: string): boolean =>
  [...formats].some(
    ({ parsers, route, level }) =>
      parsers.some(({ stage }) => stage === text) || [route, level].some((one) => one?.stage.endsWith(` | ${text}`)),
  )

function regexOf(expression: string, flags = ''): RegExp {
  const regex = compiled.get(expression) ?? new RegExp(expression.replaceAll('(?P<', '(?<'), flags)
  compiled.set(expression, regex)
  return regex
}

export function readFormat(text: string): FormatReading | undefined {
  if (text.length > LINE_CHARS_MAX || text.trimStart().startsWith('{')) return undefined
  const format = [...formats].find(({ parsers: [first] }) => first && regexOf(first.expression).test(text))
  if (!format) return undefined
  const fields = format.parsers.flatMap(({ expression, stage }) =>
    Object.entries(regexOf(expression).exec(text)?.groups ?? {}).flatMap(([name, value]) =>
      value ? { name, value, parser: stage } : [],
    ),
  )
  const valueOf = (wanted?: string) => fields.find(({ name }) => name === wanted)?.value
  const [path, stated] = [valueOf('path'), valueOf(format.level?.field)]
  if (format.route && path) {
    const value = format.route.replacements.reduce((route, [from, to]) => route.replace(regexOf(from, 'g'), to), path)
    fields.push({ name: 'route', value, parser: format.route.stage })
  }
  const name = format.level?.prefixes.find(([prefix]) => stated?.startsWith(prefix))?.[1]
  const match = regexOf(format.parsers[0]?.expression ?? '').exec(text)
  const rest = /\n[^]*/.exec(text.slice((match?.index ?? 0) + (match?.[0].length ?? 0)))?.[0] ?? ''
  return { format, fields, rest, ...(name && format.level && { level: { name, parser: format.level.stage } }) }
}
