// Variables of dashboards, and how they are put into queries.

import { escapedRegex, quoted } from '../../language/tokens'
import type { Dashboard, Datasource, Variable } from './model'

export type SignalKind = 'metrics' | 'logs' | 'traces'

/** Value that stands for all of a variable's values. */
export const ALL = '$__all'

export interface VariableState {
  variable: Variable
  options: string[]
  /** Names of values that differ from them. */
  texts?: ReadonlyMap<string, string>
  /** Chosen values; one, unless the variable allows several. */
  chosen: string[]
  error: string
}

export type Values = Map<string, VariableState>

/** Values that stand in queries: those that are chosen, or all. */
export const chosenValues = ({ options, chosen }: VariableState): string[] => (chosen[0] === ALL ? options : chosen)

/** Type of a data source by its document: its own, or that of the variable or input that it names. */
export function sourceTypeOf(dashboard: Dashboard, source: Datasource | string | null | undefined): string | undefined {
  const uid = typeof source === 'string' ? source : source?.uid
  const name = /^\$\{?(\w+)\}?$/.exec(uid ?? '')?.[1]
  const variable = dashboard.templating?.list?.find((one) => one.name === name)
  const input = dashboard.__inputs?.find((one) => one.name === name)
  const type = typeof source === 'object' ? source?.type : undefined
  return type || input?.pluginId || (typeof variable?.query === 'string' ? variable.query : undefined)
}

/** Whether this server can answer queries for a type of data source. */
export const isOwnSource = (type: string): boolean =>
  /prometheus|mimir|cortex|thanos|victoriametrics-metrics|^loki$|tempo|^datasource$|^grafana$|^mixed$|^$/i.test(type)

function kindOf(type: string | undefined): SignalKind | undefined {
  if (!type) return undefined
  if (/loki|logs/i.test(type)) return 'logs'
  if (/tempo|jaeger|zipkin/i.test(type)) return 'traces'
  return /prom|mimir|cortex|metrics/i.test(type) ? 'metrics' : undefined
}

/** Signal of a data source. There is one store, so only its kind matters. */
export function signalOf(dashboard: Dashboard, ...sources: (Datasource | string | null | undefined)[]): SignalKind {
  for (const source of sources) {
    const uid = typeof source === 'string' ? source : source?.uid
    const known = kindOf(typeof source === 'object' ? source?.type : undefined)
    if (known) return known
    const name = /^\$\{?(\w+)\}?$/.exec(uid ?? '')?.[1]
    const input = dashboard.__inputs?.find((one) => one.name === name)
    const variable = dashboard.templating?.list?.find((one) => one.name === name)
    const kind =
      kindOf(input?.pluginId) ??
      (typeof variable?.query === 'string' ? kindOf(variable.query) : undefined) ??
      kindOf(uid)
    if (kind) return kind
  }
  return 'metrics'
}

const FORMATS: Record<string, (values: string[]) => string> = {
  csv: (values) => values.join(','),
  pipe: (values) => values.join('|'),
  raw: (values) => values.join(','),
  json: (values) => JSON.stringify(values.length === 1 ? values[0] : values),
  glob: (values) => (values.length > 1 ? `{${values.join(',')}}` : (values[0] ?? '')),
  doublequote: (values) => values.map((value) => JSON.stringify(value)).join(','),
  singlequote: (values) => values.map((value) => `'${value.replaceAll("'", "\\'")}'`).join(','),
  percentencode: (values) => encodeURIComponent(values.join(',')),
  regex: (values) => asRegex(values),
  // For the regular expression of another variable, which does not stand in a string.
  pattern: (values) => `(?:${values.map(escapedRegex).join('|')})`,
}

/** Backslashes are doubled, because the expression stands in a string of the query. */
function asRegex(values: string[]): string {
  const escaped = values.map((value) => escapedRegex(value).replaceAll('\\', '\\\\'))
  return escaped.length > 1 ? `(${escaped.join('|')})` : (escaped[0] ?? '')
}

function replacement(state: VariableState, format: string | undefined, all: Values): string {
  const { variable, options, chosen, texts } = state
  const isAll = chosen[0] === ALL
  if (format === 'text') return isAll ? 'All' : chosen.map((value) => texts?.get(value) ?? value).join(' + ')
  if (format === 'queryparam')
    return chosen.map((value) => `var-${variable.name}=${encodeURIComponent(value)}`).join('&')
  if (isAll && variable.allValue) {
    // Without the variable itself, a cycle of references ends.
    const others = new Map([...all].filter(([name]) => name !== variable.name))
    return interpolate(variable.allValue, others)
  }
  const values = chosenValues(state)
  const formatter = format ? FORMATS[format] : undefined
  if (formatter) return formatter(values)
  if (isAll && options.length === 0) return '.*'
  return variable.multi || variable.includeAll ? asRegex(values) : (values[0] ?? '')
}

const REFERENCE = /\$\{(\w+)(?:\.[^:}]*)?(?::(\w+))?\}|\$(\w+)|\[\[(\w+)(?::(\w+))?\]\]/g

/** Names of the variables that a text refers to. */
export const referencesIn = (text: string): string[] =>
  [...text.matchAll(REFERENCE)].map((found) => found[1] ?? found[3] ?? found[4] ?? '')

/**
 * Puts variables into a text: `$name`, `${name}`, `${name:format}` and `[[name]]`. Without a format they get that of
 * queries; titles have `text`.
 */
export function interpolate(text: string, values: Values, otherFormat?: string): string {
  return text.replace(REFERENCE, (whole, braced, braceFormat, plain, old, oldFormat) => {
    const state = values.get((braced ?? plain ?? old) as string)
    return state ? replacement(state, (braceFormat ?? oldFormat ?? otherFormat) as string | undefined, values) : whole
  })
}

/**
 * Applies the regular expression of a variable, and returns the values with their texts. A group takes a part of each value;
 * the groups `value` and `text` may be in different matches if the expression has the flag `g`.
 */
export function extracted(values: string[], regex: string | undefined): Map<string, string> {
  const parts = /^\/(.*)\/([a-z]*)$/s.exec(regex ?? '')
  const source = parts ? parts[1] : regex
  const all = new Map(values.map((value) => [value, value]))
  if (!source) return all
  let pattern: RegExp
  try {
    pattern = new RegExp(source, parts?.[2] ?? '')
  } catch {
    return all
  }
  const found = values.flatMap((whole): [string, string][] => {
    const start = whole.slice(0, 10_000)
    const matches = pattern.global ? [...start.matchAll(pattern)] : [pattern.exec(start)].filter((one) => one !== null)
    const [value, text] = ['value', 'text'].map((name) => matches.map(({ groups }) => groups?.[name]).find(Boolean))
    const named = value ?? text
    return named ? [[named, text ?? named]] : matches.map(([, part = whole]) => [part, part])
  })
  return new Map(found)
}

export const filtered = (values: string[], regex: string | undefined): string[] => [...extracted(values, regex).keys()]

/** The same values with one variable fixed, for repeated panels. */
export function withValue(values: Values, name: string, value: string): Values {
  const state = values.get(name)
  return state ? new Map([...values, [name, { ...state, chosen: [value] }]]) : values
}

/** Values for which a panel or row is repeated. */
export function repeatedValues(values: Values, name: string): string[] {
  const state = values.get(name)
  return state ? chosenValues(state) : []
}

/** Matchers that hold for all queries of a signal. They are written as `label|operator|value`. */
export const matchersOf = (dashboard: Dashboard, values: Values, signal: SignalKind): string[] =>
  [...values.values()].flatMap(({ variable, chosen }) =>
    variable.type === 'adhoc' && signalOf(dashboard, variable.datasource) === signal
      ? chosen.flatMap((text) => {
          const [label = '', operator = '', ...rest] = text.split('|')
          return label && /^(=~?|!=|!~)$/.test(operator) ? [label + operator + quoted(rest.join('|'))] : []
        })
      : [],
  )
