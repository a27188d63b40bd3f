// Possible and chosen values of a dashboard's variables.

import { fetchLabelNames, fetchLabelValues } from '../../api/loki'
import { fetchMetricLabels, fetchMetricLabelValues, fetchValues } from '../../api/prometheus'
import { labelsText } from '../../api/series'
import { withRange } from '../../language/promql'
import type { TimeRange } from '../../state/time'
import { variablesOf, type Dashboard, type Variable } from './model'
import {
  ALL,
  extracted,
  filtered,
  interpolate,
  isOwnSource,
  referencesIn,
  signalOf,
  sourceTypeOf,
  type SignalKind,
  type Values,
} from './variables'

function sorted(values: string[], order: number | undefined): string[] {
  if (!order) return values
  const numeric = order === 3 || order === 4
  const compare = (a: string, b: string) =>
    numeric
      ? Number(/\d+/.exec(a)?.[0] ?? 0) - Number(/\d+/.exec(b)?.[0] ?? 0)
      : a.localeCompare(b, undefined, order >= 5 ? { sensitivity: 'base' } : {})
  const result = values.toSorted(compare)
  return order % 2 === 0 ? result.reverse() : result
}

async function queried(query: string, signal: SignalKind, range: TimeRange, abort: AbortSignal): Promise<string[]> {
  const values = /^\s*label_values\(\s*(?:(.*?)\s*,\s*)?([\w.:]+)\s*\)\s*$/s.exec(query)
  if (values) {
    const [, selector = '', label = ''] = values
    // Loki rejects a selector without matchers, and without a selector it looks at everything.
    const match = /^\{\s*\}$/.test(selector) ? undefined : selector || undefined
    return signal === 'logs'
      ? fetchLabelValues(label, range, match, abort)
      : fetchMetricLabelValues(label, range, match, abort)
  }
  if (/^\s*label_names\(/.test(query)) {
    return signal === 'logs' ? fetchLabelNames(range, '', abort) : fetchMetricLabels(range, undefined, abort)
  }
  const metrics = /^\s*metrics\((.*)\)\s*$/s.exec(query)
  if (metrics) return filtered(await fetchMetricLabelValues('__name__', range, undefined, abort), metrics[1])
  const result = /^\s*query_result\((.*)\)\s*$/s.exec(query)?.[1] ?? query
  if (result.trim() === '') return []
  const found = await fetchValues(result, range.endMs, { signal: abort, stepS: 60 })
  return found.map(({ labels, value }) => `${labelsText(labels)} ${value} ${range.endMs}`)
}

/** Text of a variable's query, which newer versions wrap into an object. */
function queryText(variable: Variable): string {
  const { query } = variable
  if (typeof query === 'string') return query
  if (query === null || typeof query !== 'object') return variable.definition ?? ''
  const parts = query as { query?: string; label?: string; stream?: string; metric?: string }
  if (parts.query) return parts.query
  if (parts.label)
    return `label_values(${parts.stream ?? parts.metric ?? ''}${parts.stream || parts.metric ? ', ' : ''}${parts.label})`
  return variable.definition ?? ''
}

const asList = (value: string | string[] | undefined): string[] =>
  value === undefined ? [] : Array.isArray(value) ? value : [value]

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
      const text = withRange(interpolate(queryText(variable), values), (range.endMs - range.startMs) / 1000)
      const found = await queried(text, signalOf(dashboard, variable.datasource), range, abort)
      const texts = extracted(found, interpolate(variable.regex ?? '', values, 'pattern'))
      return { values: sorted([...texts.keys()], variable.sort), texts }
    }
    case 'custom':
    case 'interval':
      if (variable.query) return listed(interpolate(String(variable.query), values, 'csv'))
      return { values: storedOf(variable) }
    case 'datasource':
      return { values: ['Trefoil'] }
    case 'constant':
    case 'textbox':
      return { values: [interpolate(String(variable.query ?? ''), values)] }
    case 'adhoc':
      return { values: (variable.filters ?? []).map(({ key, operator, value }) => [key, operator, value].join('|')) }
    default:
      return { values: asList(variable.current?.value) }
  }
}

/** Chosen values: those of the address, else the stored ones, else the first. */
function chosenOf(variable: Variable, options: string[], asked: string[]): string[] {
  const wanted = asked.length > 0 ? asked : asList(variable.current?.value)
  if (variable.type === 'textbox' || variable.type === 'adhoc') return asked.length > 0 ? asked : options
  const known = wanted.filter((value) => options.includes(value) || (value === ALL && variable.includeAll))
  if (known.length > 0) return variable.multi ? known : known.slice(0, 1)
  if (asked.length > 0) return asked
  return variable.includeAll && wanted.length === 0
    ? [ALL]
    : variable.includeAll && options.length === 0
      ? [ALL]
      : options.slice(0, 1)
}

/** Orders variables so that each one follows those that it refers to. A cycle is cut where it closes. */
function inDependencyOrder(variables: Variable[]): Variable[] {
  const waiting = new Map(variables.map((variable) => [variable.name, variable]))
  const visit = (name: string): Variable[] => {
    const variable = waiting.get(name)
    if (!variable) return []
    waiting.delete(name)
    const texts = [queryText(variable), variable.regex, variable.allValue]
    return [...referencesIn(texts.join(' ')).flatMap(visit), variable]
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

/** Finds the values of all variables. */
export async function loadVariables(
  dashboard: Dashboard,
  asked: (name: string) => string[],
  range: TimeRange,
  abort: AbortSignal,
): Promise<Values> {
  const values = inputsOf(dashboard)
  for (const variable of inDependencyOrder(variablesOf(dashboard))) {
    let options: Options = { values: [] }
    let error = ''
    try {
      options = await optionsOf(variable, dashboard, values, range, abort)
    } catch (reason) {
      abort.throwIfAborted()
      error = reason instanceof Error ? reason.message : String(reason)
    }
    values.set(variable.name, {
      variable,
      options: [...new Set(options.values)],
      ...(options.texts && { texts: options.texts }),
      chosen: chosenOf(variable, options.values, asked(`var-${variable.name}`)),
      error,
    })
  }
  return values
}
