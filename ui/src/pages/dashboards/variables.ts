// Variables of dashboards, and how they are put into queries.

import { escapedRegex, quoted, tokenAt, type Token } from '../../language/tokens'
import type { Dashboard, Datasource, Variable } from './model'

export type SignalKind = 'metrics' | 'logs' | 'traces'

/** Value that stands for all of a variable's values. */
export const ALL = '$__all'

/** Value of an interval variable that follows the range. */
export const AUTO = '$__auto'

export interface VariableState {
  variable: Variable
  options: string[]
  /** Names of values that differ from them. */
  texts?: ReadonlyMap<string, string>
  /** Chosen values; one, unless the variable allows several. */
  chosen: string[]
  error: string
  /** The values that the URL must have, so that it gives `chosen` when it is opened. */
  linked?: string[]
  /** The values that the options were found for, as a text. */
  inputs?: string | undefined
  /** Duration that `AUTO` stands for. */
  autoValue?: string
  /** Gives the text of a built-in variable for a format such as `date:iso` and a field such as `uid`. */
  builtIn?: (format: string, field: string) => string
}

export type Values = Map<string, VariableState>

/** Values that stand in queries: those that are chosen, or all. */
export const chosenValues = ({ options, chosen, autoValue = AUTO }: VariableState): string[] =>
  (chosen[0] === ALL ? options : chosen).map((value) => (value === AUTO ? autoValue : value))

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

const percentEncoded = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`)

/** The choice of a variable as parameters of a URL. *All* stays *All*, so that it has its meaning in the other dashboard. */
export const paramsOf = (name: string, { chosen }: VariableState): string =>
  (chosen.length > 0 ? chosen : ['']).map((value) => `var-${percentEncoded(name)}=${percentEncoded(value)}`).join('&')

/** `isList` says whether the variable has a list, even if that holds one value. */
const FORMATS: Record<string, (values: string[], isList: boolean) => string> = {
  csv: (values) => values.join(','),
  pipe: (values) => values.join('|'),
  raw: (values) => values.join(','),
  json: (values, isList) => (isList ? JSON.stringify(values) : values.join()),
  glob: (values) => (values.length > 1 ? `{${values.join(',')}}` : (values[0] ?? '')),
  doublequote: (values) => values.map((value) => JSON.stringify(value)).join(','),
  singlequote: (values) => values.map((value) => `'${value.replaceAll("'", "\\'")}'`).join(','),
  percentencode: (values, isList) => percentEncoded(isList ? `{${values.join(',')}}` : values.join()),
  // For a link that names no format.
  address: (values) => percentEncoded(values.join(',')),
  // For the regular expression of another variable.
  pattern: (values) => `(?:${values.map(escapedRegex).join('|')})`,
}

function asRegex(values: string[]): string {
  const escaped = values.map(escapedRegex)
  return escaped.length === 1 ? escaped.join() : `(${escaped.join('|')})`
}

/** Escapes a text for a string with these quotes. Strings in backticks have no escapes. */
const escapedFor = (quote: string | undefined, text: string): string =>
  !quote || quote === '`' ? text : text.replaceAll('\\', '\\\\').replaceAll(quote, `\\${quote}`).replaceAll('\n', '\\n')

/** The place of a reference in a query. */
interface Place {
  /** Quote of the string around it. */
  quote?: string | undefined
  signal?: SignalKind
}

function replacement(state: VariableState, format: string | undefined, all: Values, place: Place): string {
  const { quote, signal } = place
  const { variable, chosen, texts } = state
  const isAll = chosen[0] === ALL
  const isList = isAll || variable.multi === true
  // A single choice without options is the empty text.
  const values = isList || chosen.length > 0 ? chosenValues(state) : ['']
  if (format === 'text') return isAll ? 'All' : values.map((value) => texts?.get(value) ?? value).join(' + ')
  if (format === 'queryparam') return paramsOf(variable.name, state)
  if (isAll && variable.allValue) {
    // Without the variable itself, a cycle of references ends.
    const others = new Map([...all].filter(([name]) => name !== variable.name))
    const text = replaced(variable.allValue, others, undefined, () => place)
    return format === 'percentencode' || format === 'address' ? percentEncoded(text) : text
  }
  if (format === 'regex') return escapedFor(quote, asRegex(values))
  const formatter = format ? FORMATS[format] : undefined
  if (formatter) return formatter(values, isList)
  if (variable.multi || variable.includeAll) return escapedFor(quote ?? '"', asRegex(values))
  // In LogQL and TraceQL, a value that someone has typed brings its own escapes, as in Grafana.
  return escapedFor(signal === 'metrics' || variable.type === 'query' ? quote : undefined, values[0] ?? '')
}

const REFERENCE = /\$\{(\w+)(?:\.([^:}]*))?(?::([^}]+))?\}|\$(\w+)|\[\[(\w+)(?::(\w+))?\]\]/g

/** Names of the variables that a text refers to. */
export const referencesIn = (text: string): string[] =>
  [...text.matchAll(REFERENCE)].map((found) => found[1] ?? found[4] ?? found[5] ?? '')

/** Replaces each reference to a variable. */
export const replaceReferences = (text: string, replace: (reference: string) => string): string =>
  text.replace(REFERENCE, (reference) => replace(reference))

/** Gives the references to a variable another name, and keeps their fields and formats. */
export const renameReferences = (text: string, from: string, to: string): string =>
  replaceReferences(text, (whole) => (referencesIn(whole)[0] === from ? whole.replace(/\w+/, to) : whole))

function replaced(
  text: string,
  values: Values,
  otherFormat: string | undefined,
  placeAt: (at: number) => Place,
): string {
  return text.replace(REFERENCE, (whole, ...found: unknown[]) => {
    const [braced, field = '', braceFormat, plain, old, oldFormat] = found as (string | undefined)[]
    const state = values.get(braced ?? plain ?? old ?? '')
    if (!state) return whole
    const format = braceFormat ?? oldFormat ?? otherFormat
    return state.builtIn?.(format ?? '', field) ?? replacement(state, format, values, placeAt(found[6] as number))
  })
}

/**
 * Puts variables into a text: `$name`, `${name}`, `${name:format}` and `[[name]]`. Without a format, several values become a
 * regular expression; titles have the format `text`.
 */
export const interpolate = (text: string, values: Values, otherFormat?: string): string =>
  replaced(text, values, otherFormat, () => ({}))

/** Puts variables into a query, and escapes each value for the string that it stands in. */
export function interpolateQuery(text: string, values: Values, signal: SignalKind): string {
  // `tokenize` would hide the strings of a joined query such as `logql(…)`.
  const strings: Token[] = []
  for (let token = tokenAt(text, 0); token.from < text.length; token = tokenAt(text, token.to))
    if (token.type === 'string') strings.push(token)
  return replaced(text, values, undefined, (at) => ({
    quote: strings.find(({ from, to }) => from < at && at < to)?.text[0],
    signal,
  }))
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
