// Writes the builder's model as LogQL, and reads it back.

import { ALL_STREAMS, DROP_ERRORS } from '../logql'
import { conditionText, groupedText, readCondition, stringText } from './matchers'
import { emptyModel, isComparison, isQuantile, QUANTILES, type Filter, type Operator, type QueryModel } from './model'
import { giveUp, NUMBER, Reader } from './reader'

/** LogQL has no quotes for names. */
export const LOG_FIELD = /[\p{L}_][\p{L}\d_]*/u

const ALL_MATCHER = ALL_STREAMS.slice(1, -1)
const LINE_OPERATORS: Partial<Record<Operator, string>> = { '=': '|=', '=~': '|~' }

const filterText = (filter: Filter) =>
  isComparison(filter.operator)
    ? `${filter.name} ${filter.operator} ${filter.values[0]}`
    : filter.name + conditionText(filter)

/** Whether the matcher excludes streams without its label. A selector needs one that does. */
function requiresLabel({ operator, values }: Filter): boolean {
  if (operator !== '=~') return operator === '=' && !values.includes('')
  try {
    return !new RegExp(`^(?:${values[0]?.replace(/^\(\?[a-z]+\)/, '')})$`).test('')
  } catch {
    // The server knows more syntax than the browser, and a further matcher for all streams does no harm.
    return false
  }
}

export function streamSelector({ filters }: QueryModel): string {
  const labels = filters.filter(({ origin }) => origin === 'label')
  return `{${[...(labels.some(requiresLabel) ? [] : [ALL_MATCHER]), ...labels.map(filterText)].join(', ')}}`
}

/** The query for the lines that the model selects. */
export function linesQuery(model: QueryModel): string {
  const from = (origin: Filter['origin']) => model.filters.filter((filter) => filter.origin === origin)
  return [
    streamSelector(model),
    ...from('text').map(
      ({ operator, values }) => `${LINE_OPERATORS[operator] ?? operator} ${stringText(values[0] ?? '')}`,
    ),
    ...from('metadata').map((filter) => `| ${filterText(filter)}`),
    ...(model.parser ? [`| ${model.parser}`] : []),
    ...from('line').map((filter) => `| ${filterText(filter)}`),
  ].join(' ')
}

export function writeLogql(model: QueryModel): string {
  const { aggregation, groupBy, window } = model
  const lines = linesQuery(model)
  if (aggregation === 'none') return lines
  // A single line with an error would fail the query. Such lines are counted, but have no number to measure.
  const mayFail = model.parser !== '' || model.filters.some(({ operator }) => isComparison(operator))
  const counted = mayFail ? lines + DROP_ERRORS : lines
  const numbers = `${lines} | unwrap ${model.measured} | __error__="" [${window}]`
  const by = `by (${groupBy.join(', ')})`
  if (isQuantile(aggregation)) return `quantile_over_time(${QUANTILES[aggregation]}, ${numbers}) ${by}`
  switch (aggregation) {
    case 'table':
      return `${counted} | stats count()${groupBy.length > 0 ? ` ${by}` : ''}`
    case 'rate':
      return groupedText('sum', groupBy, `rate(${counted} [${window}])`)
    case 'count':
      return groupedText('sum', groupBy, `count_over_time(${counted} [${window}])`)
    case 'sum':
      return groupedText('sum', groupBy, `sum_over_time(${numbers})`)
    default:
      return `${aggregation}_over_time(${numbers}) ${by}`
  }
}

function readLines(reader: Reader): Pick<QueryModel, 'filters' | 'parser'> {
  reader.expect(/\{/)
  const matcher = (): Filter => ({ name: reader.expect(LOG_FIELD), origin: 'label', ...readCondition(reader) })
  const [first = giveUp(), ...others] = reader.list(matcher, /\}/)
  const labels = filterText(first) === ALL_MATCHER && !others.some(requiresLabel) ? others : [first, ...others]
  const texts: Filter[] = []
  const fields: Filter[] = []
  let parser = ''

  // Filters of the text may move before the others, because no stage that is read here changes the line.
  function lineFilter() {
    const operator = reader
      .expect(/[|!][=~>]/)
      .replace(/^\|=/, '=')
      .replace(/^\|~/, '=~') as Operator
    return texts.push({ name: '', origin: 'text', operator, values: [reader.string()] })
  }

  function fieldFilter() {
    reader.expect(/\|/)
    const name = reader.expect(LOG_FIELD)
    const operator = reader.take(/[<>]=?/) as Operator | undefined
    const condition = operator ? { operator, values: [reader.expect(NUMBER)] } : readCondition(reader)
    return fields.push({ name, origin: parser ? 'line' : 'metadata', ...condition })
  }

  function parserStage() {
    reader.expect(/\|/)
    return (parser = parser ? giveUp() : reader.expect(/(?:json|logfmt)\b/))
  }

  while (reader.first<unknown>(lineFilter, fieldFilter, parserStage));
  return { filters: [...labels, ...texts, ...fields], parser }
}

export function readLogql(text: string): QueryModel | undefined {
  const reader = new Reader(text)
  const name = () => reader.expect(LOG_FIELD)

  function counted() {
    const lines = readLines(reader)
    reader.take(/\|\s*drop\s+__error__\s*,\s*__error_details__/)
    return lines
  }

  function table() {
    const lines = counted()
    reader.expect(/\|\s*stats\s+count\(\)/)
    return { ...lines, groupBy: reader.grouping(name) ?? [] }
  }

  function numbers() {
    const lines = readLines(reader)
    reader.expect(/\|\s*unwrap\b/)
    const conversion = reader.take(/(?:duration|bytes)(?=\()/)
    const measured = conversion ? `${conversion}(${reader.call('', name)})` : name()
    reader.take(/\|\s*__error__\s*=\s*""/)
    return { ...lines, measured, window: reader.window() }
  }

  function quantile() {
    const aggregation = reader.quantile()
    reader.expect(/,/)
    return { ...numbers(), aggregation }
  }

  const range = () => ({ ...counted(), window: reader.window() })
  const total = <T>(call: string, inner: () => T) => reader.grouped('sum', name, () => reader.call(call, inner))
  // Without `by`, these functions give a series for each stream, which the model cannot say.
  const merged = <T>(call: string, inner: () => T) => ({
    ...reader.call(call, inner),
    groupBy: reader.grouping(name) ?? giveUp(),
  })
  const found = reader.whole<Partial<QueryModel>>(
    () => readLines(reader),
    () => ({ ...table(), aggregation: 'table' }),
    () => ({ ...total('rate', range), aggregation: 'rate' }),
    () => ({ ...total('count_over_time', range), aggregation: 'count' }),
    () => ({ ...total('sum_over_time', numbers), aggregation: 'sum' }),
    () => merged('quantile_over_time', quantile),
    ...(['avg', 'min', 'max'] as const).map((aggregation) => () => ({
      ...merged(`${aggregation}_over_time`, numbers),
      aggregation,
    })),
  )
  return found && { ...emptyModel('logql'), ...found }
}
