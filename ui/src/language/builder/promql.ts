// Writes the builder's model as PromQL, and reads it back.

import { conditionText, groupedText, readCondition, stringText } from './matchers'
import { emptyModel, isQuantile, QUANTILES, STATISTICS, type Filter, type QueryModel } from './model'
import { giveUp, isWhole, Reader } from './reader'

const LABEL = /[a-zA-Z_]\w*/
const METRIC = /[a-zA-Z_:][\w:]*/
/** Words that the parser does not take for the name of a metric. */
const RESERVED = /^(inf|nan|bool|on|ignoring|group_left|group_right|atan2)$/i

const labelText = (name: string) => (isWhole(LABEL, name) ? name : stringText(name))

export function metricSelector(metric: string, filters: Filter[]): string {
  const matchers = filters.map((filter) => labelText(filter.name) + conditionText(filter))
  if (!isWhole(METRIC, metric) || RESERVED.test(metric)) return `{${[stringText(metric), ...matchers].join(', ')}}`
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

export function readPromql(text: string): QueryModel | undefined {
  const reader = new Reader(text)
  const label = () => reader.take(LABEL) ?? reader.string()
  const matcher = (): Filter => ({ name: label(), origin: 'label', ...readCondition(reader) })

  function selector() {
    const metric = reader.take(METRIC)
    if (metric !== undefined) {
      if (RESERVED.test(metric)) giveUp()
      return { metric, filters: reader.take(/\{/) ? reader.list(matcher, /\}/) : [] }
    }
    reader.expect(/\{/)
    const name = reader.string() || giveUp()
    reader.expect(/,|(?=\})/)
    return { metric: name, filters: reader.list(matcher, /\}/) }
  }
  const rate = () => reader.call('rate', () => ({ ...selector(), window: reader.window() }))
  const total = () => reader.grouped('sum', label, rate)

  function quantile() {
    const aggregation = reader.quantile()
    reader.expect(/,/)
    const found = total()
    if (!found.metric.endsWith('_bucket')) return { ...found, aggregation }
    if (!found.groupBy.includes('le')) giveUp()
    return { ...found, aggregation, groupBy: found.groupBy.toSpliced(found.groupBy.indexOf('le'), 1) }
  }

  function classicMean() {
    const sum = total()
    reader.expect(/\//)
    const expected = JSON.stringify({ ...sum, metric: countOf(sum.metric) })
    return sum.metric.endsWith('_sum') && JSON.stringify(total()) === expected ? sum : giveUp()
  }

  function nativeMean() {
    const found = reader.call('histogram_avg', total)
    return found.metric.endsWith('_sum') ? giveUp() : found
  }

  const found = reader.whole<Partial<QueryModel>>(
    selector,
    () => ({ ...rate(), aggregation: 'seriesRate' }),
    () => ({ ...total(), aggregation: 'rate' }),
    () => ({ ...classicMean(), aggregation: 'mean' }),
    () => ({ ...nativeMean(), aggregation: 'mean' }),
    () => ({ ...reader.call('histogram_count', total), aggregation: 'observationRate' }),
    () => reader.call('histogram_quantile', quantile),
    ...[...STATISTICS, 'count' as const].map((aggregation) => () => ({
      ...reader.grouped(aggregation, label, selector),
      aggregation,
    })),
  )
  return found && { ...emptyModel('promql'), ...found }
}
