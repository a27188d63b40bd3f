// The aggregations that the builder offers. For a metric they follow from its type.

import { metricKind } from '../promql'
import { canGroup, needsMeasured, QUANTILES, type Aggregation, type Quantile, type QueryModel } from './model'

export interface Choice {
  label: string
  aggregation: Aggregation
  /** A classic histogram is several metrics, and each aggregation reads another. */
  metric: string
}

export interface MetricCatalog {
  names: string[]
  metadata: Record<string, { type: string; help: string }[]>
}

type Labels = Partial<Record<Aggregation, string>>

const PERCENTILES: Labels = Object.fromEntries((Object.keys(QUANTILES) as Quantile[]).map((name) => [name, name]))
const OF_NUMBERS: Labels = { avg: 'Average', min: 'Minimum', max: 'Maximum', sum: 'Sum' }
const OF_FIELD: Labels = { ...PERCENTILES, ...OF_NUMBERS }
const LOGS: Labels = { none: 'Log lines', count: 'Number of lines', rate: 'Lines per second', table: 'Table of counts' }
const SPANS: Labels = { none: 'Traces', count: 'Number of spans', rate: 'Spans per second' }
const COUNTER: Labels = { rate: 'Rate', seriesRate: 'Rate of each series', none: 'Raw values' }
const GAUGE: Labels = { none: 'Each series', ...OF_NUMBERS, count: 'Number of series' }
const NATIVE_HISTOGRAM: Labels = { ...PERCENTILES, mean: 'Average', observationRate: 'Request rate' }
/** Metadata is lost in a restart, and some senders have none. */
const UNKNOWN: Labels = { ...GAUGE, ...COUNTER, ...NATIVE_HISTOGRAM, none: 'Each series', mean: 'Average observation' }

const listed = (labels: Labels, metric = ''): Choice[] =>
  Object.entries(labels).map(([aggregation, label]) => ({ label, aggregation: aggregation as Aggregation, metric }))

/** The name without the ending of a part of a classic histogram or summary. */
export const familyOf = (metric: string): string => metric.replace(/_(bucket|sum|count)$/, '')

export const metadataOf = (metric: string, { metadata }: Pick<MetricCatalog, 'metadata'>) =>
  metadata[metric]?.[0] ?? metadata[familyOf(metric)]?.[0]

function metricChoices(metric: string, catalog: MetricCatalog): Choice[] {
  const family = familyOf(metric)
  const type = metadataOf(metric, catalog)?.type
  const totals = [
    ...listed({ mean: 'Average' }, `${family}_sum`),
    ...listed({ rate: 'Request rate' }, `${family}_count`),
  ]
  const isClassic = metric.endsWith('_bucket') || (family !== metric && catalog.names.includes(`${family}_bucket`))
  if (isClassic) return [...listed(PERCENTILES, `${family}_bucket`), ...totals]
  if (type === 'summary') return [...listed({ none: 'Quantiles' }, family), ...totals]
  const kind = metricKind(metric, type)
  const labels = { counter: COUNTER, gauge: GAUGE, histogram: NATIVE_HISTOGRAM, summary: GAUGE, unknown: UNKNOWN }
  return listed(labels[kind], metric)
}

export const isChosen = (choice: Choice, { aggregation, metric }: QueryModel): boolean =>
  choice.aggregation === aggregation && choice.metric === metric

/** The choices always include that of the model, even if it does not suit the metric. */
export function choicesFor(model: QueryModel, catalog: MetricCatalog): Choice[] {
  const { language, metric, aggregation } = model
  if (language !== 'promql') return listed({ ...(language === 'logql' ? LOGS : SPANS), ...OF_FIELD })
  const choices = metricChoices(metric, catalog)
  if (choices.some((choice) => isChosen(choice, model))) return choices
  return [...choices, { label: `${UNKNOWN[aggregation]} (as written)`, aggregation, metric }]
}

export function withChoice(model: QueryModel, { aggregation, metric }: Omit<Choice, 'label'>): QueryModel {
  const next = { ...model, aggregation, metric }
  const measured = model.measured || (model.language === 'traceql' ? 'duration' : '')
  return { ...next, measured: needsMeasured(next) ? measured : '', groupBy: canGroup(next) ? model.groupBy : [] }
}

/** Groups need an aggregation, so a model without one gets the most usual. */
export function withGroup(model: QueryModel, name: string): QueryModel {
  const usual = model.language !== 'promql' ? 'count' : model.aggregation === 'seriesRate' ? 'rate' : 'sum'
  return { ...model, aggregation: canGroup(model) ? model.aggregation : usual, groupBy: [...model.groupBy, name] }
}
