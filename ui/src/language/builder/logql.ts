// Writes the builder's model as LogQL, and reads it back.

import {
  ALL_MATCHER,
  DROP_ERRORS,
  joinedParsers,
  onlyMatcher,
  PARSE,
  parserStages,
  SEARCH_STAGES,
  stageName,
} from '../logql'
import { childrenOf, findAll, type SyntaxNode } from '../syntax'
import { conditionText, groupedText, readMatcher, stringText } from './matchers'
import {
  emptyModel,
  isComparison,
  isQuantile,
  QUANTILES,
  type Aggregation,
  type Filter,
  type Operator,
  type QueryModel,
} from './model'
import { groupsAndWindow, isEachRead, quantileShapes, shapeOf, statisticShapes, type Shapes } from './shape'

/** LogQL has no quotes for names. */
export const LOG_FIELD = /^[\p{L}_][\p{L}\d_]*$/u

const LINE_OPERATORS: Partial<Record<Operator, string>> = {
  '=': '|=',
  '=~': '|~',
  search: '| search',
  trace: '| trace',
  span: '| span',
}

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
  const mayFail = !['', PARSE].includes(model.parser) || model.filters.some(({ operator }) => isComparison(operator))
  const counted = mayFail ? lines + DROP_ERRORS : lines
  // One parser may fail on a line that another reads.
  const parsedLines = parserStages(model.parser).length > 1 ? counted : lines
  const numbers = `${parsedLines} | unwrap ${model.measured} | __error__="" [${window}]`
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

const SHAPES = new Map<string, Aggregation>([
  ['{}', 'none'],
  ...['', DROP_ERRORS.replaceAll(' ', '')].flatMap((drop): Shapes => [
    [`{}${drop}|statscount()`, 'table'],
    [`sum(rate({}${drop}[]))`, 'rate'],
    [`sum(count_over_time({}${drop}[]))`, 'count'],
  ]),
  ...['{}|unwrap[]', '{}|unwrap|__error__=""[]', `{}${DROP_ERRORS.replaceAll(' ', '')}|unwrap|__error__=""[]`].flatMap(
    (numbers) => [
      ...statisticShapes((name) =>
        name === 'sum' ? `sum(sum_over_time(${numbers}))` : `${name}_over_time(${numbers})`,
      ),
      ...quantileShapes((share) => `quantile_over_time(${share},${numbers})`),
    ],
  ),
])

const isParser = (stage: SyntaxNode) =>
  [PARSE, 'json', 'logfmt'].includes(stageName(stage)) && stage.children.length === 2

/** Reads stages up to the first that is neither a simple filter nor a parser before all filters of parsed fields. */
function readStages(stages: SyntaxNode[]) {
  const [texts, fields, known]: [Filter[], Filter[], SyntaxNode[]] = [[], [], []]
  let parser = ''
  for (const stage of stages) {
    const [sign, first, more] = stage.children
    const matcher = onlyMatcher(stage)
    const field = matcher && readMatcher(matcher, parser ? 'line' : 'metadata')
    if (SEARCH_STAGES.includes(stageName(stage)) && stage.children.length === 3 && more?.kind === 'string')
      texts.push({ name: '', origin: 'text', operator: stageName(stage) as Operator, values: [more.value] })
    else if (isParser(stage) && fields.every(({ origin }) => origin !== 'line'))
      parser = joinedParsers(parser, stage.text.slice(1))
    else if (!sign || more) break
    else if (field) fields.push(field)
    else if (first?.kind === 'string') {
      const operator = ({ '|=': '=', '|~': '=~' }[sign.text] ?? sign.text) as Operator
      texts.push({ name: '', origin: 'text', operator, values: [first.value] })
    } else break
    known.push(stage)
  }
  // Filters of the text may move before the others, because no stage that is read here changes the line.
  return { filters: [...texts, ...fields], parser, known }
}

export function readLogql(children: SyntaxNode[]): QueryModel | undefined {
  const stages = findAll({ children }, 'stage')
  const { filters, parser, known } = readStages(stages)
  const unwrapped = stages.find((stage) => stageName(stage) === 'unwrap')?.children.slice(2) ?? []
  const aggregation = SHAPES.get(shapeOf(children, [...known, ...unwrapped]))
  const [first, ...others] = findAll(findAll({ children }, 'selector')[0], 'matcher').map((one) =>
    readMatcher(one, 'label'),
  )
  if (!aggregation || !first || !isEachRead(others)) return undefined
  // A function of a range without a sum around it needs `by`. Otherwise each stream gets a series, which the model cannot say.
  const calls = findAll({ children }, 'call')
  if (childrenOf(calls.at(-1), 'grouping').length !== (calls.length === 1 ? 1 : 0)) return undefined
  const labels = filterText(first) === ALL_MATCHER && !others.some(requiresLabel) ? others : [first, ...others]
  const measured = unwrapped.map(({ text }) => text).join('')
  return {
    ...emptyModel('logql'),
    ...groupsAndWindow(children),
    filters: [...labels, ...filters],
    parser,
    aggregation,
    measured,
  }
}
