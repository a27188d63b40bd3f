// Writes the builder's model as TraceQL, and reads it back.

import { childrenOf, inside, isComplete, splitAt, type Syntax, type SyntaxNode } from '../syntax'
import { conditionsOf, spansetNodes, spansetOf, withCondition } from '../traceql'
import {
  emptyModel,
  isQuantile,
  listFilter,
  QUANTILES,
  toggled,
  withFilter,
  type Aggregation,
  type Filter,
  type Operator,
  type QueryModel,
} from './model'
import { groupsAndWindow, isEachRead, quantileShapes, shapeOf, statisticShapes } from './shape'

const NAME_CHARACTER = String.raw`[^\s\p{Cc}{}()=~!<>&|^,"]`
const ATTRIBUTE = String.raw`(?:span|resource|event|link|instrumentation)?\.(?:${NAME_CHARACTER}|"(?:\\["\\]|[^"\\])*")+`
/** An attribute, or an intrinsic with a scope, such as `trace:id`. */
export const SPAN_FIELD = new RegExp(`^(?:${ATTRIBUTE}|[a-zA-Z]+:[a-zA-Z]+)$`, 'u')

/** The field of an attribute, with quotes where its name needs them. `.5` would be a number. */
export const attributeField = (scope: string, name: string): string =>
  new RegExp(`^${NAME_CHARACTER}+$`, 'u').test(name) && !/^\d/.test(scope + name)
    ? `${scope}.${name}`
    : `${scope}."${name.replace(/["\\]/g, '\\$&')}"`

function filterText({ name, operator, values }: Filter): string {
  const conditions = values.map((value) => `${name} ${operator} ${value}`)
  return conditions.length > 1 ? `(${conditions.join(operator === '=' ? ' || ' : ' && ')})` : (conditions[0] ?? '')
}

export const spansetText = ({ filters }: QueryModel): string =>
  filters.length > 0 ? `{ ${filters.map(filterText).join(' && ')} }` : '{ }'

export function writeTraceql(model: QueryModel): string {
  const { aggregation, measured, groupBy } = model
  if (aggregation === 'none') return spansetText(model)
  const call = isQuantile(aggregation)
    ? `quantile_over_time(${measured}, ${QUANTILES[aggregation]})`
    : aggregation === 'rate'
      ? 'rate()'
      : `${aggregation}_over_time(${measured})`
  return `${spansetText(model)} | ${call}${groupBy.length > 0 ? ` by (${groupBy.join(', ')})` : ''}`
}

const OPERATORS: Operator[] = ['=', '!=', '=~', '!~', '>', '>=', '<', '<=']
const SHAPES = new Map<string, Aggregation>([
  ['{}', 'none'],
  ['{}|rate()', 'rate'],
  ['{}|count_over_time()', 'count'],
  ...statisticShapes((name) => `{}|${name}_over_time(field)`),
  ...quantileShapes((share) => `{}|quantile_over_time(field,${share})`),
])

function readComparison([field, sign, ...rest]: SyntaxNode[]): Filter | undefined {
  const operator = OPERATORS.find((one) => one === sign?.text)
  const [value, more] = rest[0]?.text === '-' ? rest.slice(1) : rest
  const isLiteral = value?.kind === 'string' || value?.kind === 'token' || value?.text.startsWith('$')
  if (field?.kind !== 'field' || !operator || !isLiteral || more) return undefined
  return { name: field.text, origin: 'label', operator, values: [rest.map(({ text }) => text).join('')] }
}

function readFilter(nodes: SyntaxNode[]): Filter | undefined {
  if (nodes.length > 1) return readComparison(nodes)
  const listed = inside(nodes[0])
  const joint = { '=': '||', '!=': '&&' }[listed[1]?.text ?? ''] ?? ''
  const all = splitAt(listed, joint).map(readComparison)
  const [first] = all
  if (!first || !isEachRead(all) || all.some((one) => one.name !== first.name || one.operator !== first.operator))
    return undefined
  return { ...first, values: all.flatMap(({ values }) => values) }
}

export function readTraceql(children: SyntaxNode[]): QueryModel | undefined {
  const [aggregation, filters] = [SHAPES.get(shapeOf(children)), conditionsOf(children[0]).map(readFilter)]
  if (!aggregation || !isEachRead(filters)) return undefined
  const measured = childrenOf(children[1], 'field')[0]?.text ?? ''
  return { ...emptyModel('traceql'), ...groupsAndWindow(children), filters, aggregation, measured }
}

/** Like `withCondition`, but a second value of a field joins the first, where the builder can read the query. */
export function withSpanValue(syntax: Syntax, name: string, value: string, keep: boolean): string {
  const added: Filter = { name, origin: 'label', operator: keep ? '=' : '!=', values: [value] }
  const model = isComplete(syntax) && readTraceql(syntax.children)
  if (!model) return withCondition(syntax, filterText(added))
  const same = listFilter(model, added.name, added.operator)
  const next = withFilter(model, same, { ...added, values: toggled(same?.values ?? [], value) })
  const opposite = listFilter(model, added.name, added.operator === '=' ? '!=' : '=')
  const rest = opposite && { ...opposite, values: opposite.values.filter((one) => one !== value) }
  return writeTraceql(withFilter(next, opposite, rest))
}

/** The values of a field that a spanset keeps, as literals, and the spanset without that condition. */
export function keptSpanValues(syntax: Syntax, name: string): { kept: string[]; others: string } {
  const model = readTraceql(spansetNodes(syntax))
  const own = model && listFilter(model, name)
  if (!own) return { kept: [], others: spansetOf(syntax) }
  return { kept: own.values, others: spansetText(withFilter(model, own, undefined)) }
}
