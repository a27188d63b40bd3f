// Writes the builder's model as PromQL, and reads it back.

import { childrenOf, findAll, splitAt, type SyntaxNode } from '../syntax'
import { conditionText, groupedText, readMatcher, stringText } from './matchers'
import { emptyModel, isQuantile, QUANTILES, type Aggregation, type Filter, type QueryModel } from './model'
import { groupsAndWindow, isEachRead, quantileShapes, shapeOf, statisticShapes } from './shape'

const LABEL = /^[a-zA-Z_]\w*$/
const METRIC = /^[a-zA-Z_:][\w:]*$/
/** Words that the parser does not take for the name of a metric. */
const RESERVED = /^(inf|nan|bool|on|ignoring|group_left|group_right|atan2)$/i

const labelText = (name: string) => (LABEL.test(name) ? name : stringText(name))

export function metricSelector(metric: string, filters: Filter[]): string {
  const matchers = filters.map((filter) => labelText(filter.name) + conditionText(filter))
  if (!METRIC.test(metric) || RESERVED.test(metric)) return `{${[stringText(metric), ...matchers].join(', ')}}`
  return matchers.length > 0 ? `${metric}{${matchers.join(', ')}}` : metric
}

const countOf = (sumMetric: string) => sumMetric.replace(/_sum$/, '_count')

export function writePromql({ metric, filters, aggregation, groupBy, window }: QueryModel): string {
  if (metric === '') return ''
  const names = groupBy.map(labelText)
  const rate = (name: string) => `rate(${metricSelector(name, filters)}[${window}])`
  const total = (name: string, by = names) => groupedText('sum', by, rate(name))
  if (isQuantile(aggregation)) {
    const by = metric.endsWith('_bucket') ? ['le', ...names] : names
    return `histogram_quantile(${QUANTILES[aggregation]}, ${total(metric, by)})`
  }
  switch (aggregation) {
    case 'none':
      return metricSelector(metric, filters)
    case 'seriesRate':
      return rate(metric)
    case 'rate':
      return total(metric)
    case 'observationRate':
      return `histogram_count(${total(metric)})`
    case 'mean':
      return metric.endsWith('_sum')
        ? `${total(metric)} / ${total(countOf(metric))}`
        : `histogram_avg(${total(metric)})`
    default:
      return groupedText(aggregation, names, metricSelector(metric, filters))
  }
}

const TOTAL = 'sum(rate({}[]))'
const SHAPES = new Map<string, Aggregation>([
  ['{}', 'none'],
  ['rate({}[])', 'seriesRate'],
  [TOTAL, 'rate'],
  ['count({})', 'count'],
  [`histogram_avg(${TOTAL})`, 'mean'],
  [`histogram_count(${TOTAL})`, 'observationRate'],
  ...statisticShapes((name) => `${name}({})`),
  ...quantileShapes((share) => `histogram_quantile(${share},${TOTAL})`),
])

/** The name before the braces of a selector, or the quoted one at their start; empty if there is neither. */
export function metricOf(selector: SyntaxNode | undefined): string {
  const [first, second] = selector?.children ?? []
  if (first?.text !== '{') return first?.text ?? ''
  return second?.children.length === 1 ? (second.children[0]?.value ?? '') : ''
}

function readClassicMean(children: SyntaxNode[]): QueryModel | undefined {
  const [sum, count] = splitAt(children, '/').map(readPromql)
  if (!sum?.metric.endsWith('_sum')) return undefined
  const isPair = JSON.stringify(count) === JSON.stringify({ ...sum, metric: countOf(sum.metric) })
  return isPair ? { ...sum, aggregation: 'mean' } : undefined
}

export function readPromql(children: SyntaxNode[]): QueryModel | undefined {
  const shape = shapeOf(children)
  if (shape === `${TOTAL}/${TOTAL}`) return readClassicMean(children)
  const [aggregation, selector] = [SHAPES.get(shape), findAll({ children }, 'selector')[0]]
  const metric = metricOf(selector)
  const matchers = childrenOf(selector, 'matcher').slice(selector?.text.startsWith('{') ? 1 : 0)
  const filters = matchers.map((matcher) => readMatcher(matcher, 'label'))
  // A name with a variable would be written in quotes, where the variable has another meaning.
  const names = (['selector', 'grouping'] as const).flatMap((kind) => findAll({ children }, kind))
  const hasVariable = findAll({ children: names }, 'token').some(({ text }) => text.includes('$'))
  if (!aggregation || !metric || !isEachRead(filters) || hasVariable) return undefined
  if (aggregation === 'mean' && metric.endsWith('_sum')) return undefined
  const model = { ...emptyModel('promql'), ...groupsAndWindow(children), metric, filters, aggregation }
  if (!isQuantile(aggregation) || !metric.endsWith('_bucket')) return model
  const at = model.groupBy.indexOf('le')
  return at < 0 ? undefined : { ...model, groupBy: model.groupBy.toSpliced(at, 1) }
}
