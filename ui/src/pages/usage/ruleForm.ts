// The parts of an ingest rule that a form can show. Each is shown only if writing it back gives the same.

import { OPERATOR_WORDS, rowText, type MatcherRow } from '../../language/matcherRows'
import { childrenOf, findAll, inside, splitAt, type Syntax, type SyntaxNode } from '../../language/syntax'

export interface SelectorParts {
  /** Conditions on the labels of streams and series, or on the attributes of spans. */
  matchers: MatcherRow[]
  /** Text that a log line has; empty for any. */
  contains: string
  /** Conditions on the level and the structured metadata of log lines. */
  filters: MatcherRow[]
}

/** TraceQL compares these with words, and numbers with numbers. */
const isBare = ({ name, operator, value }: MatcherRow) =>
  !operator.endsWith('~') && (/^(span:)?(status|kind)$/.test(name) || /^(-?\d+(\.\d+)?|true|false)$/.test(value))

const spanCondition = (row: MatcherRow) =>
  `${row.name.trim()} ${row.operator} ${isBare(row) ? row.value : JSON.stringify(row.value)}`

export function selectorText(signal: string, { matchers, contains, filters }: SelectorParts): string {
  if (signal === 'traces') return matchers.length === 0 ? '{}' : `{ ${matchers.map(spanCondition).join(' && ')} }`
  const stages = [...(contains ? [`|= ${JSON.stringify(contains)}`] : []), ...filters.map((row) => `| ${rowText(row)}`)]
  return [`{${matchers.map(rowText).join(', ')}}`, ...stages].join(' ')
}

const rowOf = ([name, operator, ...value]: SyntaxNode[]): MatcherRow => ({
  name: name?.text ?? '',
  operator: operator?.text ?? '',
  value: value.map((node) => node.value).join(''),
})

export function readSelector(signal: string, syntax: Syntax): SelectorParts | undefined {
  const [selector, ...stages] = syntax.children
  const rowsIn = (node?: SyntaxNode) => childrenOf(node, 'matcher').map(({ children }) => rowOf(children))
  const matchers = signal === 'traces' ? splitAt(inside(selector), '&&').map(rowOf) : rowsIn(selector)
  const parts = { matchers, contains: childrenOf(stages[0], 'string')[0]?.value ?? '', filters: stages.flatMap(rowsIn) }
  const fitsFields =
    matchers.every(({ operator }) => operator in OPERATOR_WORDS) &&
    !findAll(syntax, 'string').some(({ value }) => /\p{Cc}/u.test(value))
  const compact = (query: string) => query.replace(/\s/g, '')
  return fitsFields && compact(selectorText(signal, parts)) === compact(syntax.text) ? parts : undefined
}

/** A key of an action that a form shows as a list of names. */
export interface NamesField {
  key: string
  title: string
  example: string
  /** Candidates for the names in a value of the key. */
  find: (value: unknown) => unknown
  write: (names: string[]) => unknown[]
}

const labelName = (path: string) => path.replace(/\W/g, '_')
const items = <T>(value: unknown) => (Array.isArray(value) ? (value as (T | null)[]) : [])

const FIELDS: NamesField = {
  key: 'fields',
  title: 'Fields',
  example: 'password, user.email',
  find: (value) => value,
  write: (names) => names,
}

export const NAMES_FIELDS: Record<string, NamesField> = {
  mask: FIELDS,
  hash: FIELDS,
  relabel: {
    key: 'relabel_configs',
    title: 'Labels to remove',
    example: 'pod, instance',
    find: (value) => items<{ regex?: unknown }>(value).map((one) => one?.regex),
    write: (names) => names.map((regex) => ({ action: 'labeldrop', regex })),
  },
  transform: {
    key: 'statements',
    title: 'Span attributes to remove',
    example: 'db.statement',
    find: (value) => items<string>(value).map((one) => /"(.*)"/.exec(String(one))?.[1]),
    write: (names) => names.map((name) => `delete_key(span.attributes, ${JSON.stringify(name)})`),
  },
  parse: {
    key: 'stages',
    title: 'JSON fields to store as structured metadata',
    example: 'user, order.id',
    find: (value) => Object.values(items<{ json?: { expressions?: object } }>(value)[0]?.json?.expressions ?? {}),
    write: (names) => [
      { json: { expressions: Object.fromEntries(names.map((name) => [labelName(name), name])) } },
      { structured_metadata: Object.fromEntries(names.map((name) => [labelName(name), labelName(name)])) },
    ],
  },
}

/** The names in `value`; undefined if it has more than the field can show. */
export function readNames(field: NamesField, value: unknown): string[] | undefined {
  if (value === undefined) return []
  const names = field.find(value)
  const isPlain = (name: unknown): name is string => typeof name === 'string' && !name.includes(',')
  if (!Array.isArray(names) || !names.every(isPlain)) return undefined
  return JSON.stringify(field.write(names)) === JSON.stringify(value) ? names : undefined
}
