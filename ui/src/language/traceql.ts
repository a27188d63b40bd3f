// Edits of TraceQL queries by clicks.

import {
  descendants,
  edited,
  findAll,
  insertion,
  inside,
  removal,
  splitAt,
  textOf,
  type Edit,
  type Syntax,
  type SyntaxNode,
} from './syntax'
import { escapedRegex } from './tokens'

const KEYWORDS = new Set([
  'error',
  'ok',
  'unset',
  'server',
  'client',
  'producer',
  'consumer',
  'internal',
  'true',
  'false',
])
const KEYWORD_FIELDS = new Set(['status', 'kind'])

/** Value of a field in query syntax. Numbers and durations stand without quotes, except in texts of attributes. */
export function traceValue(field: string, value: string): string {
  if (KEYWORD_FIELDS.has(field) && KEYWORDS.has(value)) return value
  if (/^(true|false|-?\d+(\.\d+)?)$/.test(value)) return value
  if (field.toLowerCase().endsWith('duration')) return value
  return JSON.stringify(value)
}

const hasAlternatives = (selector?: SyntaxNode) => inside(selector).some(({ text }) => text === '||')

/** The conditions in braces that must all hold. */
export const conditionsOf = (selector?: SyntaxNode): SyntaxNode[][] =>
  hasAlternatives(selector) ? [inside(selector)] : splitAt(inside(selector), '&&')

/** Removes conditions from braces, each with one `&&`. */
function removals(
  syntax: Syntax,
  selector: SyntaxNode | undefined,
  isRemoved: (condition: SyntaxNode[]) => boolean,
): Edit[] {
  const kept = conditionsOf(selector).filter((condition) => !isRemoved(condition))
  const stays = (node: SyntaxNode, next?: SyntaxNode) =>
    kept.some((one, at) => one.includes(node) || (at > 0 && one[0] === next))
  return inside(selector).flatMap((node, at, all) => (stays(node, all[at + 1]) ? [] : removal(syntax, node)))
}

/** The query with those of the conditions that its first braces lack. */
export function withConditions(syntax: Syntax, conditions: string[]): string {
  const selector = findAll(syntax, 'selector')[0]
  const present = conditionsOf(selector).map((one) => textOf(syntax, one))
  const added = conditions.filter((one) => !present.includes(one)).join(' && ')
  if (!added) return syntax.text
  if (!selector) return `{ ${added} }${syntax.text && ` | ${syntax.text}`}`
  const [first, last] = [inside(selector)[0], inside(selector).at(-1)]
  if (!first || !last)
    return edited(syntax, [insertion(selector.from + 1, ` ${added}${selector.text === '{}' ? ' ' : ''}`)])
  const parentheses = hasAlternatives(selector) ? [insertion(first.from, '('), insertion(last.to, ')')] : []
  return edited(syntax, [...parentheses, insertion(last.to, ` && ${added}`)])
}

/** The query with a condition in its first braces; a second click removes it. */
export function withCondition(syntax: Syntax, condition: string): string {
  const isSame = (one: SyntaxNode[]) => [condition, `(${condition})`].includes(textOf(syntax, one))
  const edits = removals(syntax, findAll(syntax, 'selector')[0], isSame)
  return edits.length > 0 ? edited(syntax, edits) : withConditions(syntax, [condition])
}

/** The spans of a query whether they failed or not. */
export function withoutStatus(syntax: Syntax): string {
  const isStatus = (one: SyntaxNode[]) => one.length === 3 && one[0]?.text === 'status'
  return edited(
    syntax,
    findAll(syntax, 'selector').flatMap((selector) => removals(syntax, selector, isStatus)),
  )
}

/** The spans of a query without its pipeline and hints. Of arithmetic over several queries, they are those of the first. */
export function spansetNodes(syntax: Syntax): SyntaxNode[] {
  const stage = findAll(syntax, 'stage')[0]
  const parent = findAll(syntax, 'parentheses').find(({ children }) => stage && children.includes(stage))
  const nodes = parent ? inside(parent) : syntax.children
  const end = nodes.findIndex((node) => node === stage || node.text === 'with')
  return end < 0 ? nodes : nodes.slice(0, end)
}

export const spansetOf = (syntax: Syntax): string => textOf(syntax, spansetNodes(syntax)) || '{ }'

/** The query for those of its traces that take at least so long. */
export function withTraceDuration(syntax: Syntax, minMs: number): string {
  const [condition, nodes] = [`traceDuration >= ${minMs}ms`, spansetNodes(syntax)]
  if (nodes.length <= 1 && nodes[0]?.kind !== 'parentheses') return withConditions(syntax, [condition])
  return edited(syntax, [insertion(nodes.at(-1)?.to ?? 0, ` | { ${condition} }`)])
}

const NAME_FIELDS = ['resource.service.name', 'name']
const EXCEPTION_FIELDS = ['type', 'message', 'stacktrace'].map((part) => `event.exception.${part}`)

/** Query for spans that have each word (`&&`) or any word (`||`) in one of the fields. */
function wordsIn(text: string, fields: string[], operator: '&&' | '||'): string {
  const words = text.match(/"[^"]*"|\S+/g) ?? []
  const conditions = words.map((word) => {
    const escaped = escapedRegex(word.replace(/"/g, ''))
    // A stack trace has line breaks.
    const value = (field: string) => JSON.stringify(`(?i${NAME_FIELDS.includes(field) ? '' : 's'}).*${escaped}.*`)
    return `(${fields.map((field) => `${field} =~ ${value(field)}`).join(' || ')})`
  })
  return `{ ${conditions.join(` ${operator} `)} }`
}

/** Words find services and names of spans. */
export const wordsToTraceQuery = (text: string): string => wordsIn(text, NAME_FIELDS, '&&')

/** Words find exception events, too. */
export const wordsToSpanExceptionQuery = (text: string): string =>
  wordsIn(text, [...NAME_FIELDS, ...EXCEPTION_FIELDS], '&&')

/** Query for the spans that have one of the words in an exception event. */
export const spanExceptionProbe = (text: string): string => wordsIn(text, EXCEPTION_FIELDS, '||')

/** Selector of streams for the one service that all spans of a query belong to; empty if they may belong to several. */
export function serviceSelector(syntax: Syntax): string {
  const tokens = descendants({ children: spansetNodes(syntax) }).filter(({ children }) => children.length === 0)
  const texts = tokens.map(({ text }) => text)
  if (texts.filter((one) => one === '{').length > 1 || texts.some((one) => one === '||' || one === '!')) return ''
  const isService = (name = '') => name === 'resource.service.name' || name === '.service.name'
  const service = texts.find((one, at) => isService(texts[at - 2]) && texts[at - 1] === '=' && one.startsWith('"'))
  return service ? `{service_name=${service}}` : ''
}
