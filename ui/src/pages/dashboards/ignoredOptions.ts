// Options of queries, transformations and variables that have no effect here.
//
// The lists name what is known: options that are honoured, and those that only Grafana's editors read. Every other option that is set
// is reported, including those of future versions of Grafana.

import { isCalculation } from './calculations'
import { targetText, type Panel, type Target, type Transformation, type Variable } from './model'
import { referencesIn } from './variables'

const QUERY = `refId expr query legendFormat instant range format hide interval intervalFactor step datasource queryType exemplar maxLines
  panelId withTransforms direction limit metricsQueryType filters tableType resolution editorMode key metric target calculatedInterval
  datasourceErrors errors prometheusLink legendLink useBackend disableTextWrap fullMetaSearch includeNullMetadata spss exemplars`

const VARIABLE = `name type label description query definition regex multi includeAll allValue current options hide sort datasource auto
  auto_count auto_min filters refresh skipUrlSync allowCustomValue regexApplyTo queryValue tagValuesQuery tagsQuery tags useTags
  allFormat multiFormat refresh_on_load id index state global rootStateKey error pluginId valuesFormat`

const TRANSFORMATIONS: Record<string, string> = {
  calculateField: 'mode binary unary index cumulative window reduce alias replaceFields timeSeries',
  concatenate: 'frameNameMode frameNameLabel',
  convertFieldType: 'conversions fields',
  extractFields: 'source format regExp jsonPaths replace keepTime delimiter',
  filterByRefId: 'include exclude',
  filterByValue: 'filters match type',
  filterFieldsByName: 'include exclude',
  formatTime: 'timeField outputFormat useTimezone',
  groupBy: 'fields',
  groupingToMatrix: 'columnField rowField valueField emptyValue',
  joinByField: 'byField mode',
  joinByLabels: 'value join',
  labelsToFields: 'mode keepLabels valueLabel',
  limit: 'limitField',
  merge: 'reducers',
  organize: 'excludeByName includeByName indexByName renameByName orderByMode',
  partitionByValues: 'fields naming keepFields',
  prepareTimeSeries: 'format',
  reduce: 'reducers fields mode includeTimeField labelsToFields',
  renameByRegex: 'regex renamePattern',
  seriesToColumns: 'byField mode',
  seriesToRows: 'reducers',
  sortBy: 'sort fields',
  transpose: 'firstFieldName restFieldsName',
}

/** Supported values of the options that have a choice, by the names of these options at any depth. */
type Choices = Record<string, RegExp>

const QUERY_CHOICES: Choices = {
  queryType: /^(range|instant|traceql|traceqlSearch|randomWalk|timeSeriesQuery)$/,
  tableType: /^traces$/,
  resolution: /^1$/,
}

const VARIABLE_CHOICES: Choices = { operator: /^(=|!=|=~|!~|=\||!=\|)$/, valuesFormat: /^csv$/ }

const TRANSFORMATION_CHOICES: Record<string, Choices> = {
  calculateField: {
    windowAlignment: /^trailing$/,
    id: /^byName$/,
    operator: /^([-+*/]|abs|exp|ln|round|floor|ceil|percent)$/,
  },
  convertFieldType: { destinationType: /^(number|time|string)$/ },
  extractFields: { format: /^(auto|json|kvp|regexp)$/ },
  filterByValue: {
    id: /^((greater|lower)(OrEqual)?|between|equal|notEqual|substring|notSubstring|is(Not)?Null|regex)$/,
  },
  organize: { orderByMode: /^manual$/ },
  prepareTimeSeries: { format: /^(many|multi)$/ },
}

/** Options that name calculations. */
const CALCULATION = /^(reducers?|aggregations|stat|calcs)$/
/** Options whose keys are the names of fields. */
const BY_FIELD_NAME = /ByName$/
const BUILT_IN = /^__(from|to|dashboard|auto|interval(_ms)?|rate_interval|range(_m?s)?)$/
const FORMAT =
  /\$\{\w+:(?!(?:csv|pipe|raw|json|glob|doublequote|singlequote|percentencode|regex|text|value|queryparam|date)\b)(\w+)/g

export const isSet = (value: unknown): boolean =>
  typeof value === 'object' && value !== null ? Object.keys(value).length > 0 : Boolean(value)

export function unknownNames(options: object, known: string): string[] {
  const names = known.split(/\s+/)
  // Old versions of Grafana exported keys such as `$$hashKey`.
  return Object.entries(options).flatMap(([name, value]) =>
    isSet(value) && !names.includes(name) && !name.startsWith('$') ? [name] : [],
  )
}

/** Finds the options with an unsupported value, and returns them as `name: value`. */
function unknownChoices(value: unknown, choices: Choices, name = ''): string[] {
  if (!isSet(value) || BY_FIELD_NAME.test(name)) return []
  if (Array.isArray(value)) return value.flatMap((one) => unknownChoices(one, choices, name))
  if (typeof value === 'object')
    return Object.entries(value ?? {}).flatMap(([key, one]) => unknownChoices(one, choices, key))
  const text = String(value)
  const isKnown = CALCULATION.test(name)
    ? isCalculation(text)
    : !Object.hasOwn(choices, name) || choices[name]?.test(text)
  return isKnown ? [] : [`${name}: ${text}`]
}

function ignoredInQuery(target: Target): string[] {
  // The query of another database may be an object.
  const stored: unknown = targetText(target)
  const text = typeof stored === 'string' ? stored : ''
  const options = [...unknownNames(target, QUERY), ...unknownChoices(target, QUERY_CHOICES)]
  return [
    ...options.map((name) => `the query option ${name}`),
    ...referencesIn(text).flatMap((name) =>
      name.startsWith('__') && !BUILT_IN.test(name) ? [`the variable ${name}`] : [],
    ),
    ...[...text.matchAll(FORMAT)].map(([, name]) => `the variable format ${name}`),
  ]
}

function ignoredInTransformation({ id, disabled, filter, topic, options }: Transformation): string[] {
  if (disabled) return []
  const known = TRANSFORMATIONS[id]
  return [
    ...(known ? unknownNames(options ?? {}, known) : []),
    ...unknownChoices(options, TRANSFORMATION_CHOICES[id] ?? {}),
    ...unknownChoices({ filter: filter?.id, topic }, { filter: /^byRefId$/, topic: /^series$/ }),
  ].map((name) => `the option ${name} of the transformation ${id}`)
}

/** Names the ignored parts of a panel. `targets` are its queries that are sent to this server. */
export function ignoredInPanel({ transformations, options, fieldConfig }: Panel, targets: Target[]): string[] {
  const hasFooter =
    (options?.footer as { show?: boolean } | undefined)?.show ||
    /"reducers":\["|"custom\.footer/.test(JSON.stringify(fieldConfig ?? {}))
  return [
    ...targets.flatMap(ignoredInQuery),
    ...(transformations ?? []).flatMap(ignoredInTransformation),
    ...unknownChoices([options?.reduceOptions, options?.legend], {}).map((name) => `the option ${name}`),
    ...(hasFooter ? ['the footer of the table'] : []),
  ]
}

export const ignoredInVariable = (variable: Variable): string[] => [
  ...unknownNames(variable, VARIABLE),
  ...unknownChoices(variable, VARIABLE_CHOICES),
]
