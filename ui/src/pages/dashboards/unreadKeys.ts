// Keys of a dashboard that have no effect here. The lists name the keys that are read or only describe the file, so that those of
// future versions of Grafana are reported too. `ignoredOptions.ts` does the same for queries, transformations and variables.

import { isSet, unknownNames } from './ignoredOptions'
import { dashboardOf, panelsOf, unwrapped, type Panel } from './model'
import { isSchemaV2, listOf, objectOf } from './schemaV2'

const DASHBOARD = `title uid description panels rows templating annotations links tags folder metadata time refresh timezone __elements
  __inputs __requires id version schemaVersion revision iteration gnetId editable`

const PANEL = `id type title description gridPos datasource targets fieldConfig options transformations repeat repeatDirection maxPerRow
  collapsed panels transparent links interval maxDataPoints timeFrom timeShift hideTimeOverride libraryPanel pluginVersion span height
  trefoilValue trefoilSection trefoilCondition trefoilFlow`

/** Keys of the panels that `older.ts` converts. */
const OLDER_PANEL = `format stack fill yaxes valueName colorValue thresholds colors aliasColors seriesOverrides content mode percentage
  decimals bars lines points linewidth steppedLine nullPointMode legend gauge mappingType rangeMaps valueMaps nullText colorBackground
  tableColumn sparkline legendType pieType styles transform`

const OPTIONS = `alertInstanceLabelFilter alertName bucketOffset bucketSize calculate colorMode content displayedFields displayLabels
  fieldOptions frameIndex graphMode legend maxItems mergeValues mode orientation pieType query reduceOptions showValue sort sortBy sortOrder stacking
  text textMode wrapLogMessage yAxis`

const FIELD = 'unit decimals min max displayName noValue thresholds mappings color links fieldMinMax custom'

const CUSTOM = `drawStyle fillOpacity fillBelowTo lineWidth lineInterpolation lineStyle spanNulls axisSoftMin axisSoftMax align transform
  stacking scaleDistribution thresholdsStyle hidden hideFrom cellOptions displayMode`

/** Unread keys that change the data or the times of a dashboard, not only its appearance. */
const SIGNIFICANT = /\b(timeTo|timeCompare|nowDelay|weekStart|fiscalYearStartMonth|actions|nullValueMode)$/

const ANNOTATION_FILTER = 'annotations.filter'

const SECTION = 'title layout conditionalRendering repeat variables'

/** The keys of `spec` for each kind of schema v2. */
const SPECS: Record<string, string> = {
  Panel: 'id title description links data vizConfig transparent',
  LibraryPanel: 'id title libraryPanel',
  QueryGroup: 'queries transformations queryOptions',
  PanelQuery: 'query refId hidden datasource',
  GridLayout: 'items',
  GridLayoutItem: 'x y width height element repeat',
  AutoGridLayout: 'items maxColumnCount columnWidthMode columnWidth rowHeightMode rowHeight',
  AutoGridLayoutItem: 'element repeat conditionalRendering',
  RowsLayout: 'rows',
  RowsLayoutRow: `${SECTION} collapse hideHeader`,
  TabsLayout: 'tabs',
  TabsLayoutTab: SECTION,
  ConditionalRenderingGroup: 'visibility condition items',
  ConditionalRenderingVariable: 'variable operator value',
  ConditionalRenderingData: 'value',
  ConditionalRenderingTimeRangeSize: 'value',
}
/** Keys whose values are of the kinds above. */
const NESTED = 'data queries items layout rows tabs conditionalRendering'.split(' ')
const ROOT = `title description tags elements layout variables annotations links timeSettings uid folder editable revision`
const TIME_SETTINGS = 'from to autoRefresh timezone'

const under = (prefix: string, value: unknown, known: string): string[] =>
  unknownNames(objectOf(value), known).map((name) => prefix + name)

function unreadInPanel(panel: Panel): string[] {
  const { defaults, overrides } = panel.fieldConfig ?? {}
  const overridden = listOf(overrides).flatMap(({ properties }) => listOf(properties).map(({ id }) => String(id)))
  const isRead = ([first = '', second = '']: string[]) =>
    (first === 'custom' ? CUSTOM : FIELD).split(/\s+/).includes(first === 'custom' ? second : first)
  return [
    ...under('panels.', panel, `${PANEL} ${OLDER_PANEL}`),
    ...under('options.', panel.options, OPTIONS),
    ...under('fieldConfig.', defaults, FIELD),
    ...under('fieldConfig.custom.', defaults?.custom, CUSTOM),
    ...overridden.filter((id) => !isRead(id.split('.'))).map((id) => `fieldConfig.${id}`),
  ]
}

/** Collects the unread keys and the unknown kinds below `value`, and the names of the elements that the layout places. */
function walk(value: unknown, unread: string[], placed: Set<string>): void {
  for (const { kind, spec } of listOf(Array.isArray(value) ? value : [value])) {
    const [name, own] = [String(kind), objectOf(spec)]
    if (!Object.hasOwn(SPECS, name)) {
      unread.push(name)
      continue
    }
    unread.push(...under(`${name}.`, own, SPECS[name] ?? ''))
    if (own.element) placed.add(String(objectOf(own.element).name))
    for (const key of NESTED) if (isSet(own[key])) walk(own[key], unread, placed)
  }
}

const unreadAtRoot = (document: Record<string, unknown>): string[] => [
  ...under('', document, ROOT),
  ...under('timeSettings.', document.timeSettings, TIME_SETTINGS),
]

/** Returns the unread keys of the structure of schema v2, and those of the whole dashboard. */
function unreadOf(content: unknown): { structure: string[]; others: string[]; unplaced: string[] } {
  const [document, dashboard] = [unwrapped(content), dashboardOf(content)]
  const others = [...under('', dashboard, DASHBOARD), ...panelsOf(dashboard).flatMap(unreadInPanel)]
  const annotations = (dashboard.annotations?.list ?? []).filter(({ builtIn }) => !builtIn)
  const structure = annotations.some((one) => isSet(objectOf(one).filter)) ? [ANNOTATION_FILTER] : []
  others.push(...under('timepicker.', document.timepicker, '').filter((key) => SIGNIFICANT.test(key)))
  if (!isSchemaV2(document)) return { structure, others, unplaced: [] }
  const [elements, placed] = [objectOf(document.elements), new Set<string>()]
  walk([document.layout, ...Object.values(elements)], structure, placed)
  others.push(...unreadAtRoot(document))
  return { structure, others, unplaced: Object.keys(elements).filter((name) => !placed.has(name)) }
}

const distinct = (keys: string[]): string[] => [...new Set(keys)].sort()

const isSignificant = (key: string): boolean => SIGNIFICANT.test(key)
const isOfSize = (key: string): boolean => key.endsWith('.fillScreen')

/** Notes on the unread keys that can change what a dashboard shows. */
export function unreadNotes(content: unknown): string[] {
  const { structure, others, unplaced } = unreadOf(content)
  const keys = distinct([...structure.filter((key) => !isOfSize(key)), ...others.filter(isSignificant)])
  return [
    ...(keys.length > 0 ? [`These keys are not read: ${keys.join(', ')}.`] : []),
    ...(unplaced.length > 0 ? [`The layout has no place for these elements: ${unplaced.join(', ')}.`] : []),
  ]
}

/** The unread keys that `unreadNotes` leaves out. */
export function unreadKeys(content: unknown): string[] {
  const { structure, others } = unreadOf(content)
  return distinct([...structure.filter(isOfSize), ...others.filter((key) => !isSignificant(key))])
}

/** Says what saving an edit does to a dashboard of schema v2. Panels, variables and annotations keep their unread keys. */
export function conversionNote(content: unknown): string {
  const { structure, unplaced } = unreadOf(content)
  const keys = distinct([...structure.filter((key) => key !== ANNOTATION_FILTER), ...unreadAtRoot(unwrapped(content))])
  const dropped = [...keys, ...unplaced.map((name) => `elements.${name}`)]
  return [
    'Saving converts this dashboard from schema v2 to the classic schema.',
    'Its tabs, conditions and variables of rows keep working here, but not in Grafana.',
    ...(dropped.length > 0 ? [`These keys are dropped: ${dropped.join(', ')}.`] : []),
    'You can restore the original under Versions, until newer versions displace it.',
  ].join(' ')
}
