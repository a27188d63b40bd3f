// Possible and chosen values of a dashboard's variables.

import { fetchLabelNames, fetchLabelValues } from '../../api/loki'
import { fetchMetricLabels, fetchMetricLabelValues, fetchMetricSeries, fetchValues } from '../../api/prometheus'
import { labelsText } from '../../api/series'
import { fetchTags, fetchTagValues } from '../../api/tempoTags'
import { withRange } from '../../language/promql'
import { escapedRegex } from '../../language/tokens'
import { niceStep, parseDuration, type TimeRange } from '../../state/time'
import type { Zone } from '../../state/zone'
import { withBuiltIns } from './builtIns'
import { variablesOf, type Dashboard, type Variable } from './model'
import { attributeOf } from './traceSearch'
import { asList, firstChoice, followingChoice, isSameList, withAutoName } from './variableChoice'
import {
  ALL,
  AUTO,
  extracted,
  filtered,
  interpolate,
  interpolateQuery,
  isOwnSource,
  referencesIn,
  signalOf,
  sourceTypeOf,
  type SignalKind,
  type Values,
  type VariableState,
} from './variables'

/** Most series or attribute values that a variable asks for. */
const OPTIONS_MAX = 10_000
const DAY_S = 86_400

const NATURAL = new Intl.Collator(undefined, { sensitivity: 'accent', numeric: true })
const numberIn = (text: string) => Number(/\d+/.exec(text)?.[0] ?? -1)
const byCodes = (a: string, b: string) => Number(a > b) - Number(a < b)

/** Grafana's orders by their numbers: each has an odd number, and the next one is its reverse. */
const ORDERS: ((a: string, b: string) => number)[] = [
  byCodes,
  (a, b) => numberIn(a) - numberIn(b),
  (a, b) => byCodes(a.toLowerCase(), b.toLowerCase()),
  (a, b) => NATURAL.compare(a, b),
]

/** The values in the order of their texts. The first one is chosen by default. */
function sorted(texts: Map<string, string>, order = 0): string[] {
  const compare = ORDERS[Math.ceil(order / 2) - 1]
  const values = (compare ? [...texts].sort(([, a], [, b]) => compare(a, b)) : [...texts]).map(([value]) => value)
  return compare && order % 2 === 0 ? values.reverse() : values
}

/** The parts of a query such as `label_values(up{job="a"}, instance)`; undefined for other queries. */
export function labelValuesOf(query: string): { selector: string; label: string } | undefined {
  const [, selector = '', label] = /^\s*label_values\(\s*(?:(.*?)\s*,\s*)?([\w.:]+)\s*\)\s*$/s.exec(query) ?? []
  return label === undefined ? undefined : { selector: /^\{\s*\}$/.test(selector) ? '' : selector, label }
}

async function queried(query: string, signal: SignalKind, range: TimeRange, abort: AbortSignal): Promise<string[]> {
  const values = labelValuesOf(query)
  if (values) {
    const { selector, label } = values
    if (signal === 'traces') {
      const found = await fetchTagValues(attributeOf(label), range, selector, abort, OPTIONS_MAX)
      return found.map(({ value }) => value)
    }
    // Loki rejects a selector without matchers, and without a selector it looks at everything.
    const match = selector || undefined
    return signal === 'logs'
      ? fetchLabelValues(label, range, match, abort)
      : fetchMetricLabelValues(label, range, match, abort)
  }
  const names = /^\s*label_names\((.*)\)\s*$/s.exec(query)
  if (names) {
    if (signal === 'traces') return (await fetchTags(range, abort)).flatMap(({ tags }) => tags)
    const match = names[1]?.trim() || undefined
    if (signal === 'logs') return fetchLabelNames(range, match, abort)
    // A text that is no selector is a pattern for a part of the metric's name.
    const selector = match && !match.includes('{') ? `{__name__=~${JSON.stringify(`.*${match}.*`)}}` : match
    return fetchMetricLabels(range, selector, abort)
  }
  const metrics = /^\s*metrics\((.*)\)\s*$/s.exec(query)
  if (metrics) return filtered(await fetchMetricLabelValues('__name__', range, undefined, abort), metrics[1])
  const result = /^\s*query_result\((.*)\)\s*$/s.exec(query)?.[1] ?? query
  if (result.trim() === '') return []
  if (/^\s*([a-z_:][\w:]*)?\s*(\{[^{}]*\})?\s*$/i.test(query)) {
    const series = await fetchMetricSeries(query, range, abort, OPTIONS_MAX)
    return series.map((labels) => labelsText(labels).replaceAll('", ', '",'))
  }
  const found = await fetchValues(result, range.endMs, { signal: abort, stepS: 60 })
  return found.map(({ labels, value }) => `${labelsText(labels)} ${value} ${range.endMs}`)
}

/** Text of a variable's query, which newer versions wrap into an object. */
export function queryText(variable: Variable): string {
  const { query } = variable
  if (typeof query === 'string') return query
  if (query === null || typeof query !== 'object') return variable.definition ?? ''
  const parts = query as { query?: string; label?: string; stream?: string; metric?: string; type?: number }
  if (parts.query) return parts.query
  if (parts.type === 0) return 'label_names()'
  if (parts.label)
    return `label_values(${parts.stream ?? parts.metric ?? ''}${parts.stream || parts.metric ? ', ' : ''}${parts.label})`
  return variable.definition ?? ''
}

const hasAuto = ({ type, auto }: Variable): boolean => type === 'interval' && auto === true

/** Values in the document. */
const storedOf = ({ options = [], current }: Variable): string[] => {
  const values = [...options, ...(current ? [current] : [])].flatMap(({ value }) => asList(value))
  return [...new Set(values)].filter((value) => value !== ALL)
}

interface Options {
  values: string[]
  texts?: Map<string, string>
}

/** Options of a list such as `1, 2` or `one : 1, two : 2`, where the value goes into the query. */
function listed(query: string): Options {
  const texts = new Map<string, string>()
  const values = query.split(/(?<!\\),/).flatMap((one) => {
    const [first = '', ...rest] = one.replaceAll('\\,', ',').split(/\s+:\s+/)
    const value = (rest.length > 0 ? rest.join(' : ') : first).trim()
    if (rest.length > 0) texts.set(value, first.trim())
    return value === '' ? [] : [value]
  })
  return { values, texts }
}

/** Duration of an interval variable on "auto". */
function autoInterval({ auto_count: count, auto_min: least }: Variable, range: TimeRange): string {
  const parts = Number(count) || 30
  const days = Math.floor((range.endMs - range.startMs) / 1000 / parts / DAY_S)
  const seconds = Math.max(days * DAY_S || niceStep(range, parts), (parseDuration(least ?? '10s') ?? 0) / 1000)
  const units = Object.entries({ d: DAY_S, h: 3600, m: 60 })
  const [unit, unitS] = units.find(([, length]) => seconds % length === 0) ?? ['s', 1]
  return `${seconds / unitS}${unit}`
}

/** An ad hoc filter as `label|operator|value`. "One of" and "not one of" become regular expressions. */
function filterText({ key, operator, value, values = [value] }: NonNullable<Variable['filters']>[number]): string {
  const ofMany = { '=|': '=~', '!=|': '!~' }[operator]
  return (ofMany ? [key, ofMany, ...values.map(escapedRegex)] : [key, operator, value]).join('|')
}

/** The regular expression of a variable between slashes; empty without one. Without slashes it must match a whole value. */
export function regexOf({ regex }: Variable, values: Values): string {
  const text = interpolate(regex ?? '', values, 'pattern')
  return text === '' || text.startsWith('/') ? text : `/^${text}$/`
}

async function optionsOf(
  variable: Variable,
  dashboard: Dashboard,
  values: Values,
  range: TimeRange,
  abort: AbortSignal,
): Promise<Options> {
  switch (variable.type) {
    case 'query': {
      const type = sourceTypeOf(dashboard, variable.datasource)
      if (type && !isOwnSource(type)) return { values: storedOf(variable) }
      const signal = signalOf(dashboard, variable.datasource)
      const text = withRange(
        interpolateQuery(queryText(variable), values, signal),
        (range.endMs - range.startMs) / 1000,
      )
      const found = await queried(text, signal, range, abort)
      const texts = extracted(found, regexOf(variable, values))
      return { values: sorted(texts, variable.sort), texts }
    }
    case 'custom':
    case 'interval': {
      const own = variable.query
        ? listed(interpolate(String(variable.query), values, 'csv'))
        : { values: storedOf(variable) }
      if (!hasAuto(variable)) return own
      return { values: [...own.values.map(withAutoName), AUTO], texts: new Map([[AUTO, 'auto']]) }
    }
    case 'datasource':
      return { values: ['Trefoil'] }
    case 'constant':
      return { values: [interpolate(String(variable.query ?? ''), values)] }
    case 'textbox':
      return { values: [interpolate(String(asList(variable.current?.value)[0] || (variable.query ?? '')), values)] }
    case 'adhoc':
      return { values: (variable.filters ?? []).map(filterText) }
    default:
      return { values: asList(variable.current?.value) }
  }
}

const dependenciesOf = (variable: Variable): string[] =>
  referencesIn([queryText(variable), variable.regex, variable.allValue].join(' '))

/** The values that the options of a variable depend on, as a text. */
const inputsText = (variable: Variable, values: Values): string =>
  JSON.stringify(
    dependenciesOf(variable).map((name) => {
      const state = values.get(name)
      return state?.chosen[0] === ALL ? [ALL, state.options] : state?.chosen
    }),
  )

/** Orders variables so that each one follows those that it refers to. A cycle is cut where it closes. */
function inDependencyOrder(variables: Variable[]): Variable[] {
  const waiting = new Map(variables.map((variable) => [variable.name, variable]))
  const visit = (name: string): Variable[] => {
    const variable = waiting.get(name)
    if (!variable) return []
    waiting.delete(name)
    return [...dependenciesOf(variable).flatMap(visit), variable]
  }
  return variables.flatMap(({ name }) => visit(name))
}

/** Constants of an export, such as `${VAR_JOB}`, with the values that Grafana's import proposes. */
const inputsOf = ({ __inputs = [] }: Dashboard): Values =>
  new Map(
    __inputs
      .filter(({ type }) => type === 'constant')
      .map(({ name, value = '' }) => [
        name,
        { variable: { name, type: 'constant' }, options: [value], chosen: [value], error: '' },
      ]),
  )

/** Variables that are loaded together: those of a dashboard, or of one of its rows or tabs. */
export interface Scope {
  variables: Variable[]
  /** The values of the scopes around this one. */
  outer: Values
  /** The values in the URL. */
  linked: (name: string) => string[]
  /** The last result for this scope, from which dependent variables go on. */
  before?: Values | undefined
}

/** A variable follows those that it depends on, unless the URL has changed its value too. */
function settled(state: Omit<VariableState, 'chosen'>, linked: string[], before: VariableState | undefined) {
  const first = firstChoice(state, linked)
  const follows = before && before.inputs !== state.inputs && isSameList(before.linked ?? [], linked)
  if (!follows) return { ...state, chosen: first, linked }
  // The choice is checked when the query works again.
  if (state.error) return { ...state, chosen: before.chosen, linked, inputs: before.inputs }
  const chosen = followingChoice(state, before)
  return { ...state, chosen, linked: isSameList(chosen, first) ? linked : chosen }
}

/** Returns the outer values with those of the scope's variables. */
export async function loadScope(
  dashboard: Dashboard,
  { variables, outer, linked, before }: Scope,
  range: TimeRange,
  abort: AbortSignal,
): Promise<Values> {
  const values = new Map(outer)
  for (const variable of inDependencyOrder(variables)) {
    let options: Options = { values: [] }
    let error = ''
    try {
      options = await optionsOf(variable, dashboard, values, range, abort)
    } catch (reason) {
      abort.throwIfAborted()
      error = reason instanceof Error ? reason.message : String(reason)
    }
    const state = {
      variable,
      options: [...new Set(options.values)],
      ...(options.texts && { texts: options.texts }),
      ...(hasAuto(variable) && { autoValue: autoInterval(variable, range) }),
      inputs: inputsText(variable, values),
      error,
    }
    values.set(variable.name, settled(state, linked(variable.name), before?.get(variable.name)))
  }
  return values
}

/** Finds the values of the dashboard's own variables. */
export function loadVariables(
  dashboard: Dashboard,
  linked: Scope['linked'],
  range: TimeRange,
  abort: AbortSignal,
  { zone = 'UTC', before }: { zone?: Zone; before?: Values | undefined } = {},
): Promise<Values> {
  const outer = withBuiltIns(inputsOf(dashboard), dashboard, range, zone)
  return loadScope(dashboard, { variables: variablesOf(dashboard), outer, linked, before }, range, abort)
}
