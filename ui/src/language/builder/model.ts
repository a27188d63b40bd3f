// The model of the query builder. It holds only what the text of a query says.

import type { Language } from '../joins'
import type { FieldOrigin } from '../logql'

/** The stages of LogQL that search a line together with its metadata. */
type Search = 'search' | 'trace' | 'span'
/** `|>` and `!>` compare a log line with a pattern. */
export type Operator = '=' | '!=' | '=~' | '!~' | '>' | '>=' | '<' | '<=' | '|>' | '!>' | Search

export interface Field {
  /** In TraceQL with its scope and quotes, such as `span."my key"`. Empty for the text of a log line. */
  name: string
  /** Only LogQL has other origins than `label`. */
  origin: FieldOrigin | 'text'
}

export interface Filter extends Field {
  operator: Operator
  /**
   * Only `=` and `!=` of a field have several values, which mean "one of" and "none of". TraceQL has types, so its values
   * are literals: `"200"` differs from `200`.
   */
  values: string[]
}

/** Names of the fields that hold the service. */
export const SERVICE = /^(service_name|service|job|app|(resource)?\.service\.name)$/

export const QUANTILES = { p50: 0.5, p90: 0.9, p95: 0.95, p99: 0.99 } as const
export type Quantile = keyof typeof QUANTILES
export const STATISTICS = ['sum', 'avg', 'min', 'max'] as const
export type Statistic = (typeof STATISTICS)[number]

export type Aggregation =
  /** Log lines, series or traces as they are. */
  | 'none'
  | 'rate'
  | 'count'
  | Statistic
  | Quantile
  /** Only LogQL: the number of lines of each group in the whole range. */
  | 'table'
  /** Only PromQL: the rate of each series, the mean of a histogram, and the observations of a native one per second. */
  | 'seriesRate'
  | 'mean'
  | 'observationRate'

export interface QueryModel {
  language: Language
  /** Only PromQL: the name of the series that the query reads first, such as `…_bucket` for a quantile. */
  metric: string
  /** In the order of their origins: labels, text, metadata, and fields of the line. */
  filters: Filter[]
  /** Only LogQL: `parse`, `json`, `logfmt`, several of these, or empty. */
  parser: string
  aggregation: Aggregation
  /** The numeric field of logs or spans that a statistic or quantile is taken of. In LogQL it may have a conversion: `bytes(size)`. */
  measured: string
  groupBy: string[]
  /** What stands in the brackets of a range, such as `5m`. */
  window: string
}

/** Rates need several samples in a window, while each log line must be counted in exactly one. */
export const AUTOMATIC_WINDOWS = { promql: '$__rate_interval', logql: '$__interval', traceql: '' } as const

export const emptyModel = (language: Language): QueryModel => ({
  language,
  metric: '',
  filters: [],
  parser: '',
  aggregation: 'none',
  measured: '',
  groupBy: [],
  window: AUTOMATIC_WINDOWS[language],
})

export const isQuantile = (aggregation: Aggregation): aggregation is Quantile => aggregation in QUANTILES
export const isStatistic = (aggregation: string): aggregation is Statistic =>
  STATISTICS.some((one) => one === aggregation)
export const isEquality = (operator: Operator): boolean => operator === '=' || operator === '!='
export const isComparison = (operator: Operator): boolean => /^[<>]/.test(operator)

export const needsMeasured = ({ language, aggregation }: QueryModel): boolean =>
  language !== 'promql' && (isQuantile(aggregation) || isStatistic(aggregation))

export const canGroup = ({ aggregation }: QueryModel): boolean => aggregation !== 'none' && aggregation !== 'seriesRate'

export function hasWindow({ language, aggregation }: QueryModel): boolean {
  if (language === 'traceql' || aggregation === 'none' || aggregation === 'table') return false
  return language === 'logql' || !(isStatistic(aggregation) || aggregation === 'count')
}

/** Equal for filters with the same meaning. */
export const filterKey = (filter?: Filter): string =>
  JSON.stringify([filter?.name, filter?.origin, filter?.operator, filter?.values])

/** The model with `after` in the place of `before`, or behind the others. A filter without values is left out. */
export function withFilter(model: QueryModel, before: Filter | undefined, after: Filter | undefined): QueryModel {
  const at = model.filters.findIndex((filter) => filterKey(filter) === filterKey(before))
  const added = after?.values.length ? [after] : []
  return { ...model, filters: at < 0 ? [...model.filters, ...added] : model.filters.toSpliced(at, 1, ...added) }
}

/** The filter that lists values of a field, if there is one. */
export const listFilter = (model: QueryModel, name: string, operator: Operator = '='): Filter | undefined =>
  model.filters.find((filter) => filter.name === name && filter.origin !== 'text' && filter.operator === operator)

export const toggled = (values: string[], value: string): string[] =>
  values.includes(value) ? values.filter((one) => one !== value) : [...values, value]
