// Edits of LogQL queries by clicks: each returns the new text of the query.

import { alternatives, closingAt, escapedRegex, quoted, tokenize, unquoted, type Token } from './tokens'

export interface Filter {
  name: string
  op: '=' | '!=' | '=~' | '!~'
  value: string
  from: number
  to: number
}

interface Stage {
  text: string
  from: number
  to: number
}

export interface LogQuery {
  matchers: Filter[]
  /** Positions of the braces of the selector. */
  open: number
  close: number
  stages: Stage[]
}

const OPERATORS = new Set(['=', '!=', '=~', '!~'])
const LINE_FILTERS = new Set(['|=', '|~', '|>', '!=', '!~', '!>'])
const PARSERS = new Set(['json', 'logfmt', 'unpack', 'decolorize'])

/** Selects every stream that has a service, which is every stream. */
export const ALL_STREAMS = '{service_name=~".+"}'

function filterAt(tokens: Token[], at: number): Filter | undefined {
  const [name, op, value] = [tokens[at], tokens[at + 1], tokens[at + 2]]
  if (!name || !op || !value || !OPERATORS.has(op.text) || value.type !== 'string') return undefined
  const text = name.type === 'string' ? unquoted(name.text) : name.text
  return { name: text, op: op.text as Filter['op'], value: unquoted(value.text), from: name.from, to: value.to }
}

/** Whether `!=` or `!~` at `at` begins a line filter, not the comparison of a label. */
function beginsStage(tokens: Token[], at: number): boolean {
  const text = tokens[at]?.text ?? ''
  if (text === '|') return true
  if (!LINE_FILTERS.has(text)) return false
  if (text.startsWith('|') || text === '!>') return true
  const [before, pipe] = [tokens[at - 1], tokens[at - 2]]
  return !(before?.type === 'word' && !(pipe?.text === '|' && PARSERS.has(before.text)))
}

/** Parts of a query for lines; undefined for a metric query or a text that is no query. */
export function parseLogQuery(text: string): LogQuery | undefined {
  const tokens = tokenize(text)
  const close = tokens.findIndex((token) => token.text === '}')
  if (tokens[0]?.text !== '{' || close < 0) return undefined
  const matchers: Filter[] = []
  for (let at = 1; at < close; at += 1) {
    const filter = filterAt(tokens, at)
    if (filter) {
      matchers.push(filter)
      at += 2
    }
  }
  const stages: Stage[] = []
  let depth = 0
  for (let at = close + 1; at < tokens.length; at += 1) {
    const token = tokens[at]
    if (!token) break
    if (token.text === '(') depth += 1
    if (token.text === ')') depth -= 1
    if (depth < 0) return undefined
    const last = stages.at(-1)
    if (depth === 0 && beginsStage(tokens, at)) stages.push({ text: '', from: token.from, to: token.to })
    else if (!last) return undefined
    else last.to = token.to
  }
  for (const stage of stages) stage.text = text.slice(stage.from, stage.to)
  return { matchers, open: tokens[0].from, close: tokens[close]?.from ?? 0, stages }
}

export const isMetricQuery = (text: string): boolean => {
  const first = tokenize(text)[0]
  return first !== undefined && first.text !== '{' && /[({]/.test(text)
}

export const STATS_STAGE = /^\|\s*stats\s+\w/i

/** Whether the answer is a table. */
export const isTableQuery = (text: string): boolean =>
  parseLogQuery(text)?.stages.some((stage) => STATS_STAGE.test(stage.text)) ?? false

/** The selector of a query for lines, or of the first in a metric query. */
export function selectorOf(text: string): string {
  const tokens = tokenize(text)
  const open = tokens.findIndex((token) => token.text === '{')
  const close = tokens.findIndex((token, at) => at > open && token.text === '}')
  return open >= 0 && close > open ? text.slice(tokens[open]?.from, tokens[close]?.to) : ''
}

/** The lines that a metric query or a table reads first. */
export function linesOf(text: string): string {
  const tokens = tokenize(text)
  const open = tokens.findIndex((token) => token.text === '{')
  const parts: string[] = []
  for (let at = open; at < tokens.length; at += 1) {
    const [word, next] = [tokens[at]?.text ?? '', tokens[at + 1]?.text]
    if (word === ')' || (word === '|' && (next === 'unwrap' || next === 'stats'))) break
    const from = tokens[at - 1]?.to
    if ('([{'.includes(word)) at = closingAt(tokens, at)
    // The window may stand before the stages or after them.
    if (word !== '[') parts.push(text.slice(from, tokens[at]?.to))
    else if (tokens[at + 1]?.text === 'offset') at += 2
  }
  return withoutResultStages(parts.join('').trim()).replace(DROP_ERRORS, '')
}

/** Whether the text is words to search for instead of a query. */
export const isWords = (text: string): boolean => text.trim() !== '' && !/[{}]/.test(text) && !/\w\s*\(/.test(text)

/** Splits `timeout -health "card refused"` into its three terms. */
const termsOf = (text: string) =>
  (text.match(/-?"[^"]*"|\S+/g) ?? []).map((word) => ({
    isExcluded: word.length > 1 && word.startsWith('-'),
    plain: word.replace(/^-(?=.)/, '').replace(/^"(.*)"$/, '$1'),
  }))

/** Turns `timeout -health "card refused"` into a query. */
export function wordsToQuery(text: string): string {
  const filters = termsOf(text).map(({ isExcluded, plain }) => {
    const simple = !/[a-zA-Z]/.test(plain)
    if (simple) return `${isExcluded ? '!=' : '|='} ${quoted(plain)}`
    return `${isExcluded ? '!~' : '|~'} ${quoted('(?i)' + escapedRegex(plain))}`
  })
  return [ALL_STREAMS, ...filters].join(' ')
}

/** OpenTelemetry's attributes, and the structured metadata that the stack traces of common loggers become. */
const EXCEPTION_FIELDS = [
  'exception_type',
  'exception_message',
  'exception_stacktrace',
  'stack_trace',
  'error_stack_trace',
  'err_stack',
  'exc_info',
  'stack',
]
/** Label that holds the text of a line together with its exception attributes. */
export const SEARCHED_LABEL = 'line_and_exception'

const containing = (regex: string) => quoted(`(?is).*${regex}.*`)

/** Like `wordsToQuery`, but a word may also stand in an exception attribute. The query cannot use the index of words. */
export function wordsToExceptionQuery(text: string): string {
  const template = ['__line__', ...EXCEPTION_FIELDS.map((name) => `.${name}`)].map((part) => `{{${part}}}`).join(' ')
  const filters = termsOf(text).map(
    ({ isExcluded, plain }) => `${SEARCHED_LABEL}${isExcluded ? '!~' : '=~'}${containing(escapedRegex(plain))}`,
  )
  const format = `label_format ${SEARCHED_LABEL}=${quoted(template)}`
  return [ALL_STREAMS, format, ...filters, `drop ${SEARCHED_LABEL}`].join(' | ')
}

/** Query for the lines that have a wanted word in an exception attribute; empty if all words are excluded. */
export function exceptionProbe(text: string): string {
  const wanted = termsOf(text).flatMap(({ isExcluded, plain }) => (isExcluded ? [] : escapedRegex(plain)))
  const conditions = EXCEPTION_FIELDS.map((name) => `${name}=~${containing(`(${wanted.join('|')})`)}`)
  return wanted.length > 0 ? `${ALL_STREAMS} | ${conditions.join(' or ')}` : ''
}

/** Place where a field's values come from. */
export type FieldOrigin = 'label' | 'metadata' | 'line'

export interface FieldName {
  name: string
  origin: FieldOrigin
  /** Parser that makes a label of a field of the line. */
  parser?: string | undefined
}

const RESULT_STAGE = /^\|\s*(sort\s+by|distinct)\b/

/** The stages before `sort by` and `distinct`, which apply to the whole result. */
export function withoutResultStages(text: string): string {
  const query = parseLogQuery(text)
  const last = query?.stages.find((stage) => RESULT_STAGE.test(stage.text))
  return last ? text.slice(0, last.from).trimEnd() : text
}

const LEVEL_STAGE = /^\|\s*(detected_level|level|severity|severity_text)\s*(=~|!~|!=|=)\s*("[^"]*"|`[^`]*`)$/

/** The query without the stages that keep or drop levels. */
export function withoutLevels(text: string): string {
  const stages = parseLogQuery(text)?.stages.filter((stage) => LEVEL_STAGE.test(stage.text.trim())) ?? []
  return stages.reduceRight((rest, { from, to }) => rest.slice(0, from).trimEnd() + rest.slice(to), text)
}

function appended(text: string, stage: string): string {
  const base = withoutResultStages(text)
  return `${base.trimEnd()} ${stage}${text.slice(base.length).replace(/^\s*(?=\|)/, ' ')}`
}

/** The query with the parser that `field` needs. */
export function withParser(text: string, field: FieldName): string {
  if (field.origin !== 'line' || !field.parser) return text
  const parsers = parseLogQuery(text)?.stages.map((stage) => stage.text) ?? []
  // A parser with a list of fields extracts no others.
  const has = parsers.some((stage) => stage.replace(/^\|\s*|\s+--[\w-]+/g, '') === field.parser)
  return has ? text : appended(text, `| ${field.parser}`)
}

export const hasParser = (text: string): boolean =>
  (parseLogQuery(text)?.stages ?? []).some((stage) => /^\|\s*(json|logfmt|pattern|regexp|unpack)\b/.test(stage.text))

function stageFilter(stage: Stage): Filter | undefined {
  const tokens = tokenize(stage.text)
  const filter = tokens.length === 4 && tokens[0]?.text === '|' ? filterAt(tokens, 1) : undefined
  return filter && { ...filter, from: stage.from, to: stage.to }
}

function filterText(name: string, keep: boolean, values: string[]): string {
  if (values.length === 1) return `${name}${keep ? '=' : '!='}${quoted(values[0] ?? '')}`
  return `${name}${keep ? '=~' : '!~'}${quoted(values.map(escapedRegex).join('|'))}`
}

const valuesOf = (filter: Filter): string[] | undefined =>
  filter.op.endsWith('~') ? alternatives(filter.value) : [filter.value]

function removed(text: string, filter: Filter, inSelector: boolean): string {
  let { from, to } = filter
  if (inSelector) {
    const after = /^\s*,\s*/.exec(text.slice(to))
    const before = /\s*,\s*$/.exec(text.slice(0, from))
    if (after) to += after[0].length
    else if (before) from -= before[0].length
  } else {
    from -= /\s*$/.exec(text.slice(0, from))?.[0].length ?? 0
  }
  return text.slice(0, from) + text.slice(to)
}

function filtersOf(query: LogQuery | undefined, { name, origin }: FieldName): Filter[] {
  const filters = origin === 'label' ? query?.matchers : query?.stages.flatMap((stage) => stageFilter(stage) ?? [])
  return filters?.filter((filter) => filter.name === name) ?? []
}

const keepingFilter = (text: string, field: FieldName) =>
  filtersOf(parseLogQuery(text), field).find((filter) => filter.op.startsWith('=') && valuesOf(filter))

/** The values to which the query restricts a field; none if it does not list any. */
export function keptValues(text: string, field: FieldName): string[] {
  const filter = keepingFilter(text, field)
  return (filter && valuesOf(filter)) ?? []
}

/** The query with other values in the place of its `keptValues`. Without values, it keeps all. */
export function withKeptValues(text: string, field: FieldName, values: string[]): string {
  const filter = keepingFilter(text, field)
  if (!filter) return text
  if (values.length > 0) return replaced(text, filter, field, true, values)
  const rest = removed(text, filter, field.origin === 'label')
  const query = parseLogQuery(rest)
  // A selector needs a matcher that requires its label.
  if (!query || query.matchers.some(({ op, value }) => op.startsWith('=') && !/^(\.\*)?$/.test(value))) return rest
  const comma = query.matchers.length > 0 ? ', ' : ''
  return rest.slice(0, query.open) + ALL_STREAMS.slice(0, -1) + comma + rest.slice(query.open + 1)
}

/**
 * Adds a condition on a field: `keep` shows only lines with the value, otherwise they are dropped. Further values of the
 * same field join the condition.
 */
export function withValue(text: string, field: FieldName, value: string, keep: boolean): string {
  const source = text.trim() === '' ? ALL_STREAMS : text
  const prepared = withParser(source, field)
  const query = parseLogQuery(prepared)
  if (!query) return text
  const inSelector = field.origin === 'label'
  const own = filtersOf(query, field)
  const opposite = own.find((filter) => filter.op.startsWith('!') === keep && valuesOf(filter)?.includes(value))
  if (opposite) {
    const rest = valuesOf(opposite)?.filter((one) => one !== value) ?? []
    const cleaned =
      rest.length === 0 ? removed(prepared, opposite, inSelector) : replaced(prepared, opposite, field, !keep, rest)
    return withValue(cleaned, field, value, keep)
  }
  const same = own.find((filter) => filter.op.startsWith('!') !== keep && valuesOf(filter))
  if (same) {
    const values = valuesOf(same) ?? []
    return values.includes(value) ? prepared : replaced(prepared, same, field, keep, [...values, value])
  }
  if (!inSelector) return appended(prepared, `| ${filterText(field.name, keep, [value])}`)
  // The selector that stands for everything gives way to a real one.
  const all = query.matchers.find((filter) => filter.op === '=~' && /^\.[+*]$/.test(filter.value))
  if (keep && all) return prepared.slice(0, all.from) + filterText(field.name, true, [value]) + prepared.slice(all.to)
  const comma = query.matchers.length > 0 ? ', ' : ''
  return prepared.slice(0, query.close) + comma + filterText(field.name, keep, [value]) + prepared.slice(query.close)
}

function replaced(text: string, filter: Filter, field: FieldName, keep: boolean, values: string[]): string {
  const prefix = field.origin === 'label' ? '' : '| '
  return text.slice(0, filter.from) + prefix + filterText(field.name, keep, values) + text.slice(filter.to)
}

/** Adds a filter for a text or a pattern of the line. */
export const withLineFilter = (text: string, op: string, value: string): string =>
  appended(text.trim() === '' ? ALL_STREAMS : text, `${op} ${quoted(value)}`)

/** Adds `| sort by (name desc)`, or turns the order around. */
export function sortedBy(text: string, name: string): string {
  const base = withoutResultStages(text)
  const descending = new RegExp(`sort\\s+by\\s*\\(\\s*${escapedRegex(name)}\\s+desc`).test(text)
  return `${base} | sort by (${name}${descending ? '' : ' desc'})`
}

export const DROP_ERRORS = ' | drop __error__, __error_details__'

/** Query for the number of lines in windows, by fields. Lines that a parser cannot read count, too. */
export function countQuery(text: string, windowMs: number, by: string[]): string {
  const base = withoutResultStages(text)
  const errors = hasParser(base) && !base.endsWith(DROP_ERRORS) ? DROP_ERRORS : ''
  return `sum by (${by.join(', ')}) (count_over_time(${base}${errors} [${Math.round(windowMs)}ms]))`
}
