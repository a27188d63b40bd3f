// Edits of LogQL queries by clicks: each returns the new text of the query.

import {
  childrenOf,
  descendants,
  edited,
  findAll,
  insertion,
  removal,
  type Edit,
  type Syntax,
  type SyntaxNode,
} from './syntax'
import { alternatives, escapedRegex, quoted } from './tokens'

/** Selects every stream that has a service, which is every stream. */
export const ALL_STREAMS = '{service_name=~".+"}'
export const ALL_MATCHER = ALL_STREAMS.slice(1, -1)

/** What can stand before the first selector or function of a query: comments, parentheses and arithmetic. */
const QUERY_PREFIX = /^(?:#.*\n|[\s(!\d.+*/-])*/
const OBJECT = /^\{\s*(?:"[^"]*"\s*:|'?\w+'?:\s)/
const CALL = /^(\w+)(?:\s+(?:by|without))?\s*\(/
const FUNCTIONS = /^(\w+_over_time|(bytes_)?rate|sum|avg|min|max|count|topk|bottomk|vector|label_replace)$/
const SELECTOR = /\{\s*[\w.]+\s*(?:!?=|[=!]~)/

/** Whether the text is something to search for. A query begins with a selector, or with a function. */
export function isWords(text: string): boolean {
  const rest = text.replace(QUERY_PREFIX, '')
  if (rest.startsWith('{')) return OBJECT.test(rest)
  const name = CALL.exec(rest)?.[1]
  return text.trim() !== '' && !(name && (FUNCTIONS.test(name) || SELECTOR.test(rest)))
}

/** Words, phrases and pairs, which may be excluded, without the brackets, stray quotes and dashes of a pasted log line. */
const TYPED_SEARCH = /^(?:-?(?:(?:[a-z][\w.-]*[=:])?"[^"]*"|[^\s"()[\]{}-][^\s"()[\]{}]*)(?:\s+|$))+$/i
/** The start of `name="value"`, up to the quote. */
const QUOTED_PAIR = /(?<=^|\s)([a-z][\w.-]*=)"(?=[\w/])/gi

/** Parentheses around alternatives belong to a typed search. */
const isTypedSearch = (words: string) => TYPED_SEARCH.test(words.includes(' OR ') ? words.replace(/[()]/g, '') : words)

/** The words of any text. The first word of a quoted value stays with its name, so that it is found as a field. */
const plainWords = (text: string) =>
  text
    .replace(QUOTED_PAIR, '$1')
    .match(/[^\s"-][^\s"]*/g)
    ?.join(' ')

/** Turns `timeout -health "card refused"` into a query. The server reads the words. A pasted text excludes nothing. */
export function wordsToQuery(text: string, isPasted = false): string {
  const words = text.trim()
  const plain = !isPasted && isTypedSearch(words) ? words : plainWords(words)
  return `${ALL_STREAMS} | search ${quoted(plain ?? words)}`
}

/** The query for the lines that have `text` as a phrase. A phrase cannot contain a quote, so it ends there. */
export function phraseQuery(text: string, selector = ALL_STREAMS): string {
  const phrases = text.split('"').map((part) => `"${part}"`)
  return `${selector} | search ${quoted(phrases.join(' '))}`
}

const SELECTOR_AND_WORDS = /^(\{(?:"(?:\\.|[^"\\])*"|`[^`]*`|[^}"`])*\})\s+([\p{L}\p{N}"-][^|]*)$/u

/** Turns `{app="shop"} timeout`, which is no LogQL, into a search in these streams. Any other query stays as it is. */
export function withTrailingWords(query: string): string {
  const [, selector, words = ''] = SELECTOR_AND_WORDS.exec(query) ?? []
  return isTypedSearch(words) ? `${selector} | search ${quoted(words)}` : query
}

/** The query for the lines of these traces, wherever a line has the id. */
export const traceLinesQuery = (ids: string[], selector = ALL_STREAMS): string =>
  `${selector} | trace ${ids.map((id) => quoted(id.padStart(32, '0'))).join(' or ')}`

/** Place where a field's values come from. */
export type FieldOrigin = 'label' | 'metadata' | 'line'

export interface FieldName {
  name: string
  origin: FieldOrigin
  /** The stages that make a label of a field of the line, such as `parse`. */
  parser?: string | undefined
}

/** The stage that gives the fields of a line in any format. */
export const PARSE = 'parse'

/** The stages of a parser, without the `|` between them. */
export const parserStages = (parser = ''): string[] =>
  parser.match(/(?:`[^`]*`|"(?:\\.|[^"\\])*"|[^|`"])+/g)?.map((stage) => stage.trim()) ?? []

/** One parser with the stages of all. If several stages find a field, the first gives the value. */
export const joinedParsers = (...parsers: (string | undefined)[]): string =>
  [...new Set(parsers.flatMap((parser) => parserStages(parser)))].join(' | ')

export const PARSERS = [PARSE, 'json', 'logfmt', 'pattern', 'regexp', 'unpack']
/** These stages and those after them apply to the whole result or to numbers. */
const RESULT_STAGES = ['sort', 'distinct', 'stats', 'unwrap']
/** Filters that begin with a keyword. */
export const SEARCH_STAGES = ['search', 'trace', 'span']
const LEVELS = ['detected_level', 'level', 'severity', 'severity_text']
export const DROP_ERRORS = ' | drop __error__, __error_details__'

/** The keyword of a stage; empty for a filter without one. */
export const stageName = ({ children: [pipe, first, second] }: SyntaxNode): string =>
  pipe?.text === '|' && first?.kind === 'token' && first.text !== '(' && second?.kind !== 'join'
    ? first.text.toLowerCase()
    : ''

const isParser = (stage: SyntaxNode) => PARSERS.includes(stageName(stage))
const dropsErrors = (stage?: SyntaxNode) => stage?.text === DROP_ERRORS.trim()

/** Each selector of a query with the stages that apply to single lines. */
const pipelinesOf = (syntax: Syntax) =>
  [syntax, ...descendants(syntax)].flatMap((parent) => {
    const all = childrenOf(parent, 'stage')
    const end = all.findIndex((stage) => RESULT_STAGES.includes(stageName(stage)))
    return childrenOf(parent, 'selector').map((selector) => ({ selector, stages: end < 0 ? all : all.slice(0, end) }))
  })

export const stagesOf = (syntax: Syntax): SyntaxNode[] => pipelinesOf(syntax)[0]?.stages ?? []
const selectorOf = (syntax: Syntax) => findAll(syntax, 'selector')[0]
const endOfLines = (syntax: Syntax) => (stagesOf(syntax).at(-1) ?? selectorOf(syntax))?.to ?? 0

/** The query for the lines that a query reads first. More stages can be appended, because it does not end with a comment. */
export const linesOf = (syntax: Syntax, stages = stagesOf(syntax)): string =>
  [selectorOf(syntax), ...(dropsErrors(stages.at(-1)) ? stages.slice(0, -1) : stages)]
    .map((node) => node?.text)
    .join(' ')

/** The matcher of a stage that has nothing else. */
export const onlyMatcher = (stage: SyntaxNode): SyntaxNode | undefined =>
  stage.children.length === 2 ? childrenOf(stage, 'matcher')[0] : undefined

/** The lines without the stages that keep or drop levels. */
export const withoutLevels = (syntax: Syntax): string =>
  linesOf(
    syntax,
    stagesOf(syntax).filter((stage) => !LEVELS.includes(onlyMatcher(stage)?.children[0]?.text ?? '')),
  )

/** The stages that a query lacks to extract the fields; empty if it needs none. */
export function missingParser(syntax: Syntax, ...fields: FieldName[]): string {
  // A parser with a list of fields extracts no others.
  const extracts = (parser: string, stage: SyntaxNode) =>
    stage.text === `| ${parser}` ||
    (stageName(stage) === parser && stage.children.slice(2).every(({ text }) => text.startsWith('--')))
  return parserStages(joinedParsers(...fields.map(({ origin, parser }) => (origin === 'line' ? parser : ''))))
    .filter((parser) => !stagesOf(syntax).some((stage) => extracts(parser, stage)))
    .map((parser) => ` | ${parser}`)
    .join('')
}

/** The fields that a filter compares with values. */
function comparedNames(stage: SyntaxNode): string[] {
  const matchers = stageName(stage) === '' ? childrenOf(stage, 'matcher') : []
  return matchers.flatMap(({ children }) => children[0]?.text ?? [])
}

/** The fields by which a query without any parser filters, besides the level. */
export function unparsedNames(syntax: Syntax): string[] {
  const stages = stagesOf(syntax)
  return stages.some(isParser) ? [] : stages.flatMap(comparedNames).filter((name) => name !== 'detected_level')
}

/** Adds the missing parser of a field before the first filter on it, which would otherwise drop the lines that it reads. */
function parserEdit(syntax: Syntax, field: FieldName): Edit {
  const stages = stagesOf(syntax)
  const at = stages.findIndex((stage) => comparedNames(stage).includes(field.name))
  const end = at < 0 ? endOfLines(syntax) : ((stages[at - 1] ?? selectorOf(syntax))?.to ?? 0)
  return insertion(end, missingParser(syntax, field))
}

/** The query with the parser of a field. */
export const withParser = (syntax: Syntax, field: FieldName): string => edited(syntax, [parserEdit(syntax, field)])

/** The comparisons with strings in the selector, or in stages of their own. `values` is undefined unless they are listed. */
function filtersOf(syntax: Syntax, origin: FieldOrigin) {
  const nodes = origin === 'label' ? childrenOf(selectorOf(syntax), 'matcher') : stagesOf(syntax)
  return nodes.flatMap((node) => {
    const matcher = origin === 'label' ? node : onlyMatcher(node)
    const [name, operator, literal] = matcher?.children ?? []
    if (!matcher || !name || !operator || literal?.kind !== 'string') return []
    const { value } = literal
    const values = operator.text.endsWith('~') ? alternatives(value) : [value]
    return [{ node, matcher, name: name.text, keeps: operator.text.startsWith('='), value, values }]
  })
}
type Filter = ReturnType<typeof filtersOf>[number]

function filterText(name: string, keep: boolean, values: string[]): string {
  if (values.length === 1) return `${name}${keep ? '=' : '!='}${quoted(values[0] ?? '')}`
  return `${name}${keep ? '=~' : '!~'}${quoted(values.map(escapedRegex).join('|'))}`
}

/** Gives a filter other values, or removes it if there are none. */
function changed(syntax: Syntax, { node, matcher, name, keeps }: Filter, values: string[]): Edit[] {
  if (values.length > 0) return [{ ...matcher, text: filterText(name, keeps, values) }]
  if (node.kind === 'stage') return [removal(syntax, node)]
  // A selector needs a matcher that requires its label.
  const isEnough = (other: Filter) => other.node !== node && other.keeps && !['', '.*'].includes(other.value)
  if (!filtersOf(syntax, 'label').some(isEnough)) return [{ ...node, text: ALL_MATCHER }]
  const siblings = selectorOf(syntax)?.children ?? []
  const at = siblings.indexOf(node)
  const withComma = at === 1 ? siblings.slice(1, 3) : siblings.slice(at - 1, at + 1)
  return withComma.map((one) => removal(syntax, one, at === 1 ? 'after' : 'before'))
}

const keepingFilter = (syntax: Syntax, field: FieldName) =>
  filtersOf(syntax, field.origin).find(({ name, keeps, values }) => name === field.name && keeps && values)

/** The values to which the query restricts a field; none if it does not list any. */
export const keptValues = (syntax: Syntax, field: FieldName): string[] => keepingFilter(syntax, field)?.values ?? []

/** The query with other values in the place of its `keptValues`. Without values, it keeps all. */
export function withKeptValues(syntax: Syntax, field: FieldName, values: string[]): string {
  const filter = keepingFilter(syntax, field)
  return edited(syntax, filter ? changed(syntax, filter, values) : [])
}

/**
 * Adds a condition on a field: `keep` shows only lines with the value, otherwise they are dropped. Further values of the
 * same field join the condition.
 */
export function withValue(syntax: Syntax, field: FieldName, value: string, keep: boolean): string {
  const filters = filtersOf(syntax, field.origin)
  const own = filters.filter(({ name, values }) => name === field.name && values)
  const opposite = own.find(({ keeps, values }) => keeps !== keep && values?.includes(value))
  const same = own.find(({ keeps }) => keeps === keep)
  // The selector that stands for everything gives way to a real one.
  const wide = filters.filter((one) => keep && one.keeps && !one.values && ['.+', '.*'].includes(one.value))
  const all = wide.find(({ name }) => name === field.name || ALL_MATCHER.startsWith(`${name}=`))
  const added = filterText(field.name, keep, [value])
  const edits = [parserEdit(syntax, field)]
  if (opposite) edits.push(...changed(syntax, opposite, opposite.values?.filter((one) => one !== value) ?? []))
  if (same) edits.push(...changed(syntax, same, [...new Set(same.values).add(value)]))
  else if (field.origin !== 'label') edits.push(insertion(endOfLines(syntax), ` | ${added}`))
  else if (all) edits.push({ ...all.node, text: added })
  else edits.push(insertion(selectorOf(syntax)?.children.at(-2)?.to ?? 0, (filters.length > 0 ? ', ' : '') + added))
  return edited(syntax, edits)
}

/** Adds a filter for a text or a pattern of the line. */
export const withLineFilter = (syntax: Syntax, op: string, value: string): string =>
  edited(syntax, [insertion(endOfLines(syntax), ` ${op} ${quoted(value)}`)])

/**
 * Filters every log query within a text by these matchers. They follow the last parser, where they see both the labels of the stream
 * and the parsed ones. Without a parser they go into the selector.
 */
export function withLogFilters(syntax: Syntax, matchers: string[]): string {
  const edits = pipelinesOf(syntax).map(({ selector, stages }) => {
    const [parser, isEmpty] = [stages.findLast(isParser), selector.children.length === 2]
    if (parser && !isEmpty) return insertion(parser.to, ` | ${matchers.join(' | ')}`)
    return insertion(selector.from + 1, matchers.join(', ') + (isEmpty ? '' : ', '))
  })
  return edited(syntax, edits)
}

const stageCalled = (syntax: Syntax, name: string) =>
  childrenOf(syntax, 'stage').find((stage) => stageName(stage) === name)

/** The column by which the query says that it sorts first. */
export function orderOf(syntax: Syntax): { column: string; descending: boolean } | undefined {
  const keys = stageCalled(syntax, 'sort')?.children.slice(3) ?? []
  const [column, direction] = keys.filter(({ text }) => text !== '(' && text !== ')')
  return column && { column: column.text, descending: direction?.text.toLowerCase() === 'desc' }
}

/** Sorts lines or rows by a column, or turns their order around. The server sorts, because a limit keeps the first ones. */
export function sortedBy(syntax: Syntax, field: FieldName, descending?: boolean): string {
  const column = field.name
  const [order, sort, limit] = [orderOf(syntax), stageCalled(syntax, 'sort'), stageCalled(syntax, 'limit')]
  descending ??= order?.column !== column || !order.descending
  const text = `| sort by (${column}${descending ? ' desc' : ''})`
  return edited(syntax, [
    insertion(endOfLines(syntax), missingParser(syntax, field)),
    sort ? { ...sort, text } : insertion(syntax.children.at(limit ? -2 : -1)?.to ?? 0, ` ${text}`),
  ])
}

/** The query with its lines in the order of time. */
export function withoutSort(syntax: Syntax): string {
  const sort = stageCalled(syntax, 'sort')
  return edited(syntax, sort ? [removal(syntax, sort)] : [])
}

/** The lines that have a value of `measured`, with it and `others` as labels. One parser may fail on a line that another reads. */
const measuredLines = (syntax: Syntax, measured: FieldName, ...others: FieldName[]) =>
  `${linesOf(syntax)}${missingParser(syntax, measured, ...others)} | ${measured.name}!=""${DROP_ERRORS}`

/** Query for a quantile of a field in each step. `conversion` makes numbers of durations or sizes, and may be empty. */
export function quantileQuery(syntax: Syntax, field: FieldName, share: number, conversion: string): string {
  const number = conversion ? `${conversion}(${field.name})` : field.name
  return `quantile_over_time(${share}, ${measuredLines(syntax, field)} | unwrap ${number} | __error__="" [$__interval]) by ()`
}

/** Query for a table of the groups, those with the highest values of a field first. */
export const rankingQuery = (syntax: Syntax, field: FieldName, by: FieldName): string =>
  `${measuredLines(syntax, field, by)} | stats p95(${field.name}), max(${field.name}), count() by (${by.name})`

/** The query for the lines of one row of a table. */
export const linesOfRow = (syntax: Syntax, by: string[], values: string[]): string =>
  [linesOf(syntax), ...by.map((name, at) => `${name}=${quoted(values[at] ?? '')}`)].join(' | ')

/** Query for the number of lines in windows, by fields, after `more` stages. Lines that a parser cannot read count, too. */
export function countQuery(syntax: Syntax, windowMs: number, by: string[], more = ''): string {
  const errors = more || stagesOf(syntax).some((stage) => isParser(stage) || dropsErrors(stage)) ? DROP_ERRORS : ''
  return `sum by (${by.join(', ')}) (count_over_time(${linesOf(syntax)}${more}${errors} [${Math.round(windowMs)}ms]))`
}
