// Writes the builder's model as TraceQL, and reads it back.

import { withCondition } from '../traceql'
import {
  emptyModel,
  isQuantile,
  listFilter,
  QUANTILES,
  STATISTICS,
  toggled,
  withFilter,
  type Filter,
  type Operator,
  type QueryModel,
} from './model'
import { giveUp, NUMBER, Reader, STRING } from './reader'

const NAME_CHARACTER = String.raw`[^\s\p{Cc}{}()=~!<>&|^,"]`
const ATTRIBUTE = String.raw`(?:span|resource|event|link|instrumentation)?\.(?:${NAME_CHARACTER}|"(?:\\["\\]|[^"\\])*")+`
/** An attribute, or an intrinsic such as `name` or `trace:id`. */
export const SPAN_FIELD = new RegExp(`${ATTRIBUTE}|[a-zA-Z]+(?::[a-zA-Z]+)?`, 'u')
const KEYWORD = /(?:true|false|nil|error|ok|unset|unspecified|internal|server|client|producer|consumer)\b/

/** The field of an attribute, with quotes where its name needs them. */
export const attributeField = (scope: string, name: string): string =>
  new RegExp(`^${NAME_CHARACTER}+$`, 'u').test(name)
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

function readFilter(reader: Reader): Filter {
  function condition(): Filter {
    const name = reader.expect(SPAN_FIELD)
    const operator = reader.expect(/=~|!~|!=|[<>]=?|=/) as Operator
    const value = reader.take(STRING) ?? reader.take(NUMBER) ?? reader.expect(KEYWORD)
    return { name, origin: 'label', operator, values: [value] }
  }
  if (reader.take(/\(/) === undefined) return condition()
  const filter = condition()
  const joint = filter.operator === '=' ? /\|\|/ : filter.operator === '!=' ? /&&/ : undefined
  while (joint && reader.take(joint)) {
    const next = condition()
    if (next.name !== filter.name || next.operator !== filter.operator) giveUp()
    filter.values.push(...next.values)
  }
  reader.expect(/\)/)
  return filter
}

export function readTraceql(text: string): QueryModel | undefined {
  const reader = new Reader(text)
  const field = () => reader.expect(SPAN_FIELD)

  function spanset() {
    const filters: Filter[] = []
    reader.expect(/\{/)
    while (reader.take(/\}/) === undefined) {
      if (filters.length > 0) reader.expect(/&&/)
      filters.push(readFilter(reader))
    }
    return { filters }
  }

  function quantile() {
    const measured = field()
    reader.expect(/,/)
    return { measured, aggregation: reader.quantile() }
  }

  const metric = (call: string, inner: () => Partial<QueryModel>) => () => {
    const spans = spanset()
    reader.expect(/\|/)
    return { ...spans, ...reader.call(call, inner), groupBy: reader.grouping(field) ?? [] }
  }
  const found = reader.whole<Partial<QueryModel>>(
    spanset,
    metric('rate', () => ({ aggregation: 'rate' })),
    metric('count_over_time', () => ({ aggregation: 'count' })),
    metric('quantile_over_time', quantile),
    ...STATISTICS.map((aggregation) => metric(`${aggregation}_over_time`, () => ({ aggregation, measured: field() }))),
  )
  return found && { ...emptyModel('traceql'), ...found }
}

/** Like `withCondition`, but a second value of a field joins the first, where the builder can read the query. */
export function withListedCondition(text: string, condition: string): string {
  const [model, added] = [readTraceql(text), readTraceql(`{ ${condition} }`)?.filters[0]]
  const value = added?.values[0]
  if (!model || !added || value === undefined) return withCondition(text, condition)
  const same = listFilter(model, added.name, added.operator)
  const next = withFilter(model, same, { ...added, values: toggled(same?.values ?? [], value) })
  const opposite = listFilter(model, added.name, added.operator === '=' ? '!=' : '=')
  const rest = opposite && { ...opposite, values: opposite.values.filter((one) => one !== value) }
  return writeTraceql(withFilter(next, opposite, rest))
}

/** The values of a field that a spanset keeps, as literals, and the spanset without that condition. */
export function keptSpanValues(spanset: string, name: string): { kept: string[]; others: string } {
  const model = readTraceql(spanset)
  const own = model && listFilter(model, name)
  if (!own) return { kept: [], others: spanset }
  return { kept: own.values, others: spansetText(withFilter(model, own, undefined)) }
}
