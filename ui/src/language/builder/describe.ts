// Says in words what a query shows, and how a panel should show it.

import type { Language } from '../joins'
import { firstMetric, unitOf, unitOfField, unitOfMetric } from '../promql'
import { isMetricQuery, isSpanMetric, isTableQuery } from '../resultKind'
import { findAll, type Syntax } from '../syntax'
import { alternatives } from '../tokens'
import { spansetNodes } from '../traceql'
import { isTotal } from '../windows'
import { familyOf } from './choices'
import { LETTERS, readFormula, shareFilters, type Formula } from './formula'
import {
  canGroup,
  emptyModel,
  isQuantile,
  needsMeasured,
  SERVICE,
  type Aggregation,
  type Filter,
  type Operator,
  type QueryModel,
} from './model'
import { plainValue, readQuery } from './text'

export interface Description {
  title: string
  /** As Grafana names units and types of panels. */
  unit: string | undefined
  panelType: 'timeseries' | 'table' | 'logs'
  /** Template for the names of series; undefined where their labels are unknown. */
  legend: string | undefined
}

const OPERATOR_WORDS: Partial<Record<Operator, string>> = {
  '=': 'is',
  '!=': 'is not',
  '=~': 'matches',
  '!~': 'does not match',
  '|>': 'has the pattern',
  '!>': 'lacks the pattern',
  search: 'has the words',
  trace: 'has the trace id',
  span: 'has the span id',
}
const TEXT_WORDS: typeof OPERATOR_WORDS = { ...OPERATOR_WORDS, '=': 'contains', '!=': 'does not contain' }
const STATISTIC_WORDS: Partial<Record<Aggregation, string>> = {
  sum: 'total',
  avg: 'average',
  mean: 'average',
  min: 'minimum',
  max: 'maximum',
}
const LEVEL = /^(detected_level|level|severity_text)$/
const DURATION = /^(duration|traceDuration|(span|trace):duration)$/
const TITLE_CHARS_MAX = 120

export const operatorWords = ({ origin, operator }: Pick<Filter, 'origin' | 'operator'>): string =>
  (origin === 'text' ? TEXT_WORDS : OPERATOR_WORDS)[operator] ?? operator

/** `span.http.route` and `http_route` become `route`. */
const fieldWords = (name: string) =>
  name
    .replace(/^(?:duration|bytes)\((.*)\)$/, '$1')
    .replace(/^(span|resource)?\./, '')
    .replace(/[._"]+/g, ' ')
    .replace(/^(http( request| response)?|k8s|detected) (?=.)| name$/g, '')
    .trim()

const metricWords = (metric: string) =>
  familyOf(metric)
    .replace(/[._:]+/g, ' ')
    .replace(/^(http( server)?|traces spanmetrics) (?=.)| total$/g, '')

const statisticWords = (aggregation: Aggregation) =>
  isQuantile(aggregation) ? aggregation : (STATISTIC_WORDS[aggregation] ?? '')

/** Whether the model gives the observations of a histogram per second. */
const countsObservations = ({ metric, aggregation }: QueryModel) =>
  aggregation === 'observationRate' || (/rate$/i.test(aggregation) && /_(count|bucket)$/.test(metric))

function metricSubject(model: QueryModel): string {
  const words = metricWords(model.metric)
  const quantity = words.replace(/ (seconds|milliseconds|bytes|ratio)$/, '')
  if (countsObservations(model)) {
    const observed = quantity.replace(/ ?(duration|latency)$/, '') || 'request'
    return /(request|call|operation)s?$/.test(observed)
      ? `${observed.replace(/s?$/, 's')} per second`
      : `${observed} observations per second`
  }
  if (/rate$/i.test(model.aggregation)) return `${words} per second`
  return model.aggregation === 'count'
    ? `number of ${quantity} series`
    : `${statisticWords(model.aggregation)} ${quantity}`
}

/** The filters that have become part of the subject, as in "error logs", and the subject. */
function subjectOf(model: QueryModel): [Filter[], string] {
  if (model.language === 'promql') return [[], metricSubject(model)]
  if (needsMeasured(model)) return [[], `${statisticWords(model.aggregation)} ${fieldWords(model.measured)}`]
  const kept = model.filters.filter(({ operator }) => operator === '=')
  const only = (name: string, value: string) => kept.find((one) => one.name === name && one.values.join() === value)
  const level = model.language === 'logql' ? kept.find(({ name }) => LEVEL.test(name)) : undefined
  const [failed, served] = model.language === 'traceql' ? [only('status', 'error'), only('kind', 'server')] : []
  const spans = served ? 'requests' : model.aggregation === 'none' ? 'traces' : 'spans'
  const rows = [level?.values.join(' and '), failed && 'failed', model.language === 'logql' ? 'logs' : spans]
  const noun = rows.filter(Boolean).join(' ')
  const subject =
    model.aggregation === 'none' ? noun : model.aggregation === 'rate' ? `${noun} per second` : `number of ${noun}`
  return [[level, failed, served].filter((one) => one !== undefined), subject]
}

export function filterWords(filter: Filter, language: Language): string {
  const values = filter.values.map((value) => plainValue(value, language) || 'empty').join(' or ')
  if (filter.origin !== 'text')
    return filter.operator === '='
      ? `with ${fieldWords(filter.name)} ${values}`
      : `where ${fieldWords(filter.name)} ${operatorWords(filter)} ${values}`
  // A regular expression that ignores case stands for its words.
  const words = filter.operator.endsWith('~') ? alternatives(values.replace(/^\(\?i\)/, '')) : undefined
  return `${filter.operator.startsWith('!') ? 'without' : 'with'} “${words?.join('” or “') ?? values}”`
}

/** `among` are the filters that both sides of a share have. */
function titleOf(model: QueryModel, [used, subject]: [Filter[], string], among: Filter[] = []): string {
  const { language, filters, groupBy } = model
  const isNamed = ({ operator, values }: Filter) =>
    operator === '=' || (operator === '=~' && /^"?\$/.test(values.join()))
  const service = filters.find((filter) => SERVICE.test(filter.name) && isNamed(filter))
  const others = filters.filter((filter) => filter !== service && !used.includes(filter))
  const title = [
    subject.trim().replace(/^(?!p\d\d )./, (first) => first.toUpperCase()),
    service && `of ${service.values.map((value) => plainValue(value, language)).join(' and ')}`,
    ...others.map((filter) => filterWords(filter, language)),
    among.length > 0 && 'among those',
    ...among.map((filter) => filterWords(filter, language)),
    groupBy.length > 0 && `by ${groupBy.map(fieldWords).join(' and ')}`,
  ]
  return shortened(title.filter(Boolean).join(' '))
}

function shortened(title: string): string {
  const characters = [...title.replace(/\s+/g, ' ')]
  return characters.slice(0, TITLE_CHARS_MAX).join('') + (characters.length > TITLE_CHARS_MAX ? '…' : '')
}

function unitFor(model: QueryModel, subject: string): string | undefined {
  const { language, aggregation, metric, measured } = model
  if (/requests per second$/.test(subject)) return 'reqps'
  // A table of traces has their durations in milliseconds.
  if (language === 'traceql') return aggregation === 'none' ? 'ms' : DURATION.test(measured) ? 's' : undefined
  if (measured.endsWith(')')) return measured.startsWith('bytes') ? 'bytes' : 's'
  if (language === 'logql') return unitOfField(measured)
  if (aggregation === 'count') return undefined
  if (aggregation === 'observationRate') return 'reqps'
  return /rate$/i.test(aggregation) ? unitOfMetric(metric, true) : unitOfMetric(familyOf(metric).replace(/\W/g, '_'))
}

/** For a query that the builder cannot read: its metric or its selector still says what it is about. */
function describeUnread(syntax: Syntax): Description {
  const { text, language } = syntax
  const selector = { promql: [], logql: findAll(syntax, 'selector').slice(0, 1), traceql: spansetNodes(syntax) }[
    language
  ]
  const titled = (subject: string) => titleOf(readQuery(syntax, selector) ?? emptyModel(language), [[], subject])
  const plain = { unit: undefined, legend: undefined, panelType: 'timeseries' } as const
  if (language === 'traceql')
    return isSpanMetric(text)
      ? { ...plain, title: titled('span metrics') }
      : { ...plain, title: titled('traces'), unit: 'ms', panelType: 'table' }
  if (language === 'logql') {
    if (isTableQuery(text)) return { ...plain, title: titled('log statistics'), panelType: 'table' }
    if (isMetricQuery(text)) return { ...plain, title: titled('log metrics') }
    return { ...plain, title: titled('logs'), panelType: 'logs' }
  }
  return { ...plain, title: titled(metricWords(firstMetric(syntax) || 'metrics')), unit: unitOf(syntax) }
}

function describeFormula(formula: Formula, language: Language): Description {
  const { operands, arithmetic } = formula
  const all = operands.map(describeModel)
  const [part = emptyModel(language), whole] = operands
  const unit = all.every((one) => one.unit === all[0]?.unit) ? all[0]?.unit : undefined
  const described = (title: string, own: string | undefined): Description => {
    const legend = canGroup(part) && part.groupBy.length === 0 ? title : all[0]?.legend
    return { title, unit: own, panelType: 'timeseries', legend }
  }
  const isAlike = (['metric', 'aggregation', 'measured'] as const).every((key) => part[key] === whole?.[key])
  if (arithmetic === 'A / B' && isAlike) {
    const own = shareFilters(formula) ?? part.filters
    // "Requests" and the service are the subject of both sides.
    const isSubject = ({ name }: Filter) => SERVICE.test(name) || name === 'kind'
    const among = part.filters.filter((filter) => !own.includes(filter) && !isSubject(filter))
    const measured = { ...part, filters: part.filters.filter((filter) => !among.includes(filter)) }
    const [used, subject] = subjectOf(measured)
    const share = `share of ${subject.replace(/^number of | per second$/, '')}`
    return described(titleOf(measured, [used, share], among), 'percentunit')
  }
  const title = [...arithmetic].map((sign) => all[LETTERS.indexOf(sign)]?.title ?? sign).join('')
  if (arithmetic === 'A / B') return described(shortened(title), unit && 'percentunit')
  return described(shortened(title), /[*/]/.test(arithmetic) ? undefined : unit)
}

/** Whether each point of a query is the number of lines or spans in its step. */
export const countsEvents = (syntax: Syntax): boolean =>
  syntax.language !== 'promql' && readQuery(syntax)?.aggregation === 'count' && isTotal(syntax.text, syntax.language)

export function describeQuery(syntax: Syntax): Description {
  const model = readQuery(syntax)
  if (model) return describeModel(model)
  const formula = readFormula(syntax)
  return formula ? describeFormula(formula, syntax.language) : describeUnread(syntax)
}

function describeModel(model: QueryModel): Description {
  const { language, aggregation, groupBy } = model
  const subject = subjectOf(model)
  const isRows = aggregation === 'none' && language !== 'promql'
  const hasOwnLabels = ['none', 'seriesRate', 'table'].includes(aggregation)
  const labels = groupBy.map((name) => `{{${name}}}`).join(' · ')
  return {
    title: titleOf(model, subject),
    unit: unitFor(model, subject[1]),
    panelType: isRows && language === 'logql' ? 'logs' : isRows || aggregation === 'table' ? 'table' : 'timeseries',
    legend: hasOwnLabels ? undefined : labels || titleOf(emptyModel(language), subject),
  }
}
