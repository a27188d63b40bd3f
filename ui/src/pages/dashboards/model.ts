// Grafana's dashboards as they are exported. Only the parts that are read here have a type; everything else stays in the
// document and comes back on export.

import { fromSchemaV2, isSchemaV2 } from './schemaV2'
import { searchQuery, type SearchFilter } from './traceSearch'

export interface Datasource {
  type?: string
  uid?: string
}

export interface Target {
  refId?: string
  expr?: string
  query?: string
  legendFormat?: string
  instant?: boolean
  range?: boolean
  format?: string
  hide?: boolean
  interval?: string
  /** Multiplies the least step, in older dashboards. */
  intervalFactor?: number
  /** Step of a Loki or Tempo query. */
  step?: number | string
  datasource?: Datasource | string | null
  queryType?: string
  /** Whether values lead to the traces that they were measured in. */
  exemplar?: boolean
  /** Most lines of a log. */
  maxLines?: number
  /** Panel whose answers are shown, with the data source `-- Dashboard --`. */
  panelId?: number
  /** Whether the transformations of that panel apply. */
  withTransforms?: boolean
  /** `forward` takes the oldest lines of a log. */
  direction?: string
  /** Most traces of a search. */
  limit?: number
  /** `instant` gives one value of a TraceQL metric for the whole range. */
  metricsQueryType?: string
  /** Conditions of a query with the type `traceqlSearch`. */
  filters?: SearchFilter[]
}

/** Text of a query, with its variables. A query of Tempo's search builder may still hold an older text, which does not count. */
export const targetText = ({ queryType, filters = [], expr, query }: Target): string =>
  queryType === 'traceqlSearch' ? searchQuery(filters) : (expr ?? query ?? '')

export interface Threshold {
  color: string
  value: number | null
}

export interface Mapping {
  type: string
  options?: Record<string, unknown>
}

/** A link with variables such as `${__value.text}` in its address. */
export interface Link {
  title?: string
  url?: string
  targetBlank?: boolean
}

export interface FieldSettings {
  unit?: string
  decimals?: number | null
  min?: number | null
  max?: number | null
  displayName?: string | undefined
  noValue?: string
  thresholds?: { mode?: string; steps?: Threshold[]; trefoilAlert?: string }
  mappings?: Mapping[]
  color?: { mode?: string; fixedColor?: string; seriesBy?: string }
  links?: Link[]
  /** Whether each column has a scale of its own. */
  fieldMinMax?: boolean
  custom?: {
    drawStyle?: string
    fillOpacity?: number
    /** Name of the series down to which the area reaches. */
    fillBelowTo?: string
    lineWidth?: number
    lineInterpolation?: string
    lineStyle?: { fill?: string }
    spanNulls?: boolean | number
    axisLabel?: string
    axisSoftMin?: number
    axisSoftMax?: number
    align?: string
    /** `negative-Y` draws a series below zero. */
    transform?: string
    axisPlacement?: string
    stacking?: { mode?: string; group?: string | boolean }
    scaleDistribution?: { type?: string }
    thresholdsStyle?: { mode?: string }
    hidden?: boolean
    hideFrom?: { viz?: boolean; legend?: boolean }
    cellOptions?: { type?: string; mode?: string }
    displayMode?: string
  }
}

export interface Override {
  matcher: { id: string; options?: unknown }
  properties: { id: string; value?: unknown }[]
}

export interface Transformation {
  id: string
  disabled?: boolean
  /** Queries whose answers are meant; without it all. */
  filter?: { id?: string; options?: string }
  /** Kind of data that is transformed, such as `series` or `annotations`. */
  topic?: string
  options?: Record<string, unknown>
}

/** A condition on a variable, on whether a panel has data, or on the greatest length of the time range. */
export interface Condition {
  type: 'variable' | 'data' | 'range'
  variable?: string
  /** `equals`, `notEquals`, `matches` or `notMatches` */
  operator?: string
  value: unknown
}

export interface ConditionGroup {
  /** Whether the part is hidden, not shown, while the conditions are met. */
  hides: boolean
  needsAll: boolean
  items: Condition[]
}

/** What a row or a tab of schema v2 has beyond a classic row. */
export interface SectionSettings {
  /** Number of the rows and tabs around it. */
  depth: number
  isTab?: boolean
  hidesHeading?: boolean
  variables?: Variable[]
  condition?: ConditionGroup
}

/** The columns of an automatic grid, which its panels fill one after the other. */
export interface Flow {
  columnsMax: number
  widthPxMin: number
}

export interface Panel {
  id?: number
  type: string
  title?: string
  description?: string
  gridPos?: { x: number; y: number; w: number; h: number }
  datasource?: Datasource | string | null
  targets?: Target[]
  fieldConfig?: { defaults?: FieldSettings; overrides?: Override[] }
  options?: Record<string, unknown>
  transformations?: Transformation[]
  repeat?: string
  repeatDirection?: string
  maxPerRow?: number
  collapsed?: boolean
  panels?: Panel[]
  transparent?: boolean
  links?: Link[]
  /** Least step of the queries. */
  interval?: string | null
  maxDataPoints?: number | null
  /** Times of this panel instead of those of the dashboard, and how far they lie back. */
  timeFrom?: string | null
  timeShift?: string | null
  hideTimeOverride?: boolean
  /** The value shown: the minimum, the maximum or either extreme of each step, or the present one with the shortest window. */
  trefoilValue?: 'min' | 'max' | 'extremes' | 'current' | null | undefined
  /** Parts of schema v2 that the classic schema lacks. */
  trefoilSection?: SectionSettings
  trefoilCondition?: ConditionGroup
  trefoilFlow?: Flow | undefined
  libraryPanel?: { uid?: string; name?: string }
  /** Settings of the older panels `graph`, `singlestat` and `text`. */
  format?: string
  stack?: boolean
  fill?: number
  yaxes?: { format?: string; min?: number | string | null; max?: number | string | null; logBase?: number }[]
  valueName?: string
  colorValue?: boolean
  thresholds?: unknown
  colors?: string[]
  aliasColors?: unknown
  seriesOverrides?: unknown
  content?: string
  mode?: string
  span?: number
  height?: number | string
}

export interface VariableOption {
  text?: string | string[]
  value?: string | string[]
}

export interface Variable {
  name: string
  type: string
  label?: string | null
  description?: string
  query?: unknown
  definition?: string
  regex?: string
  multi?: boolean
  includeAll?: boolean
  allValue?: string | null
  current?: VariableOption
  options?: VariableOption[]
  /** Whether links leave the variable out. */
  skipUrlSync?: boolean
  hide?: number
  sort?: number
  datasource?: Datasource | string | null
  /** Whether an interval variable offers the range divided by `auto_count`, but at least `auto_min`. */
  auto?: boolean
  auto_count?: number | string
  auto_min?: string
  /** Conditions of an ad hoc variable, which hold for all queries. */
  filters?: { key: string; operator: string; value: string; values?: string[] }[]
}

/** Moments that are marked on charts: samples above zero, log lines or spans. */
export interface Annotation {
  name?: string
  enable?: boolean
  hide?: boolean
  builtIn?: number
  iconColor?: string
  datasource?: Datasource | string | null
  expr?: string
  query?: string
  target?: { expr?: string; query?: string }
  step?: string
  titleFormat?: string
  textFormat?: string
  tagKeys?: string
  useValueForTime?: boolean | string
}

/** A link of a dashboard: to an address, or to all dashboards with some tags. */
export interface DashboardLink {
  title?: string
  type?: string
  url?: string
  tooltip?: string
  tags?: string[]
  asDropdown?: boolean
  targetBlank?: boolean
  includeVars?: boolean
  keepTime?: boolean
}

export interface Dashboard {
  title?: string
  uid?: string
  description?: string
  panels?: Panel[]
  /** Rows of dashboards before version 5 of Grafana. */
  rows?: {
    title?: string
    collapse?: boolean
    showTitle?: boolean
    height?: number | string
    panels?: Panel[]
    repeat?: string | null
  }[]
  templating?: { list?: Variable[] }
  annotations?: { list?: Annotation[] }
  links?: DashboardLink[]
  tags?: string[]
  /** Uid of the folder that has the dashboard. */
  folder?: string | undefined
  /** Labels that were set below `/apis`. */
  metadata?: { labels: object }
  time?: { from?: string; to?: string }
  refresh?: string | false
  timezone?: string
  /** Library panels that an export for another instance brings along. */
  __elements?: Record<string, { uid?: string; model?: Panel }>
  __inputs?: { name: string; type?: string; pluginId?: string; value?: string; label?: string }[]
}

/** A heading with the panels below it. */
export interface Section {
  key: string
  /** The heading in the document; none above the first row. */
  row?: Panel
  title: string
  collapsed: boolean
  repeat: string | undefined
  panels: Panel[]
}

/** All panels of a dashboard, also those below rows. */
export const panelsOf = (dashboard: Dashboard): Panel[] =>
  [...(dashboard.panels ?? []), ...(dashboard.rows ?? []).flatMap((row) => row.panels ?? [])].flatMap((panel) => [
    panel,
    ...(panel.panels ?? []),
  ])

export const COLUMNS = 24
const ROW_PX = 38

/** Type of a reference to a library panel that the export does not contain. */
export const LIBRARY_PANEL = 'library panel'

/** Replaces references to library panels by the copies in the export. */
function withLibraryPanels(dashboard: Dashboard): Dashboard {
  const resolved = (panel: Panel): Panel => {
    if (panel.panels) return { ...panel, panels: panel.panels.map(resolved) }
    const { libraryPanel, ...own } = panel
    if (!libraryPanel || (own.type && !own.type.startsWith('library'))) return panel
    const model = Object.values(dashboard.__elements ?? {}).find(({ uid }) => uid === libraryPanel.uid)?.model
    if (!model) return { ...panel, type: LIBRARY_PANEL, title: own.title ?? libraryPanel.name ?? '' }
    const { libraryPanel: _reference, ...copy } = model
    return { ...copy, ...own, type: copy.type, title: copy.title ?? own.title ?? '' }
  }
  return Array.isArray(dashboard.panels) ? { ...dashboard, panels: dashboard.panels.map(resolved) } : dashboard
}

const FOLDER_ANNOTATION = 'grafana.app/folder'

/** The dashboard in an export, which may be wrapped. */
export function unwrapped(content: unknown): Record<string, unknown> {
  if (content === null || typeof content !== 'object') throw new Error('A dashboard must be a JSON object.')
  const outer = content as Record<string, unknown>
  return (outer.dashboard ?? outer.spec ?? outer) as Record<string, unknown>
}

/** The dashboard of an export in the classic form. */
export function dashboardOf(content: unknown): Dashboard {
  const [inner, outer] = [unwrapped(content), content as Record<string, unknown>]
  const isNew = isSchemaV2(inner)
  if (!isNew && !Array.isArray(inner.panels) && !Array.isArray(inner.rows))
    throw new Error('This JSON is not a Grafana dashboard: it has no panels.')
  const dashboard: Dashboard = isNew ? fromSchemaV2(inner) : withLibraryPanels(inner)
  // Dashboards as objects have their names and folders beside them.
  const { name, annotations, labels } = (outer.metadata ?? {}) as {
    name?: string
    annotations?: Record<string, string>
    labels?: object
  }
  const folder = annotations?.[FOLDER_ANNOTATION] ?? (outer.folder as string | undefined)
  return outer.spec
    ? { ...dashboard, ...(name && { uid: name }), ...(folder && { folder }), ...(labels && { metadata: { labels } }) }
    : dashboard
}

/** Whether saving the result of `dashboardOf` would change the schema of the document. */
export const isConverted = (content: unknown): boolean => isSchemaV2(unwrapped(content))

/** The document to store for an export with another title, uid or folder. One of schema v2 stays as it is otherwise. */
export function relocated(
  content: unknown,
  changes: Pick<Dashboard, 'title' | 'uid' | 'folder' | 'tags' | 'metadata'>,
): object {
  const changed = { ...dashboardOf(content), ...changes }
  if (!isConverted(content)) return changed
  const { title, uid, folder } = changed
  const outer = content as { spec?: object; metadata?: { annotations?: object } }
  if (!outer.spec) return { ...unwrapped(content), title, uid, folder }
  const annotations = { ...outer.metadata?.annotations, [FOLDER_ANNOTATION]: folder }
  const metadata = { ...outer.metadata, name: uid, labels: changed.metadata?.labels, annotations }
  return { ...outer, folder: undefined, metadata, spec: { ...outer.spec, title } }
}

/** Returns the threshold steps if they are a list. grafanalib writes an empty string where there are none. */
export const stepsOf = ({ thresholds }: FieldSettings): Threshold[] | undefined =>
  Array.isArray(thresholds?.steps) ? thresholds.steps : undefined

function placedRow(row: NonNullable<Dashboard['rows']>[number]): Panel[] {
  const px = (value: number | string | undefined) => Number(String(value ?? '').replace('px', '')) || 0
  let x = 0
  let y = 0
  return (row.panels ?? []).map((panel) => {
    const w = Math.round((panel.span ?? 4) * 2)
    const h = Math.max(3, Math.round((px(panel.height) || px(row.height) || 250) / ROW_PX))
    if (x + w > COLUMNS) [x, y] = [0, y + h]
    const placed = { ...panel, gridPos: { x, y, w, h } }
    x += w
    return placed
  })
}

/** Sections of a dashboard in the order of the screen. */
export function sectionsOf(dashboard: Dashboard): Section[] {
  if (dashboard.rows && !dashboard.panels?.length) {
    return dashboard.rows.map((row, at) => ({
      key: `row ${at}`,
      row: {
        type: 'row',
        title: row.showTitle === false ? '' : (row.title ?? ''),
        collapsed: row.collapse ?? false,
        ...(row.repeat && { repeat: row.repeat }),
      },
      title: row.showTitle === false ? '' : (row.title ?? ''),
      collapsed: row.collapse ?? false,
      repeat: row.repeat ?? undefined,
      panels: placedRow(row),
    }))
  }
  const position = (panel: Panel) => panel.gridPos ?? { x: 0, y: 0, w: 12, h: 8 }
  const sorted = (dashboard.panels ?? []).toSorted(
    (a, b) => position(a).y - position(b).y || position(a).x - position(b).x,
  )
  const sections: Section[] = [{ key: 'top', title: '', collapsed: false, repeat: undefined, panels: [] }]
  for (const panel of sorted) {
    if (panel.type !== 'row') {
      sections.at(-1)?.panels.push(panel)
      continue
    }
    // Some dashboards give several rows the same number.
    const key = `row ${panel.id ?? sections.length}`
    sections.push({
      key: sections.some((section) => section.key === key) ? `${key} at ${sections.length}` : key,
      row: panel,
      title: panel.title ?? '',
      collapsed: panel.collapsed ?? false,
      repeat: panel.repeat,
      // A copy: panels that follow an open row are added to it here, but not in the document.
      panels: [...(panel.panels ?? [])],
    })
  }
  return sections.filter((section) => section.row !== undefined || section.panels.length > 0)
}

/** Variables by their names. Some dashboards define one twice. */
export function variablesOf(dashboard: Dashboard): Variable[] {
  const all = dashboard.templating?.list ?? []
  return all.filter((variable, at) => all.findIndex((other) => other.name === variable.name) === at)
}

/** The variables of the dashboard and of all its rows and tabs. */
export const allVariablesOf = (dashboard: Dashboard): Variable[] => [
  ...variablesOf(dashboard),
  ...panelsOf(dashboard).flatMap((row) => row.trefoilSection?.variables ?? []),
]

export const annotationQuery = (annotation: Annotation): string =>
  annotation.expr ?? annotation.target?.expr ?? annotation.query ?? annotation.target?.query ?? ''

/** Annotations with a query. Those that people write into Grafana are not part of a dashboard. */
export const annotationsOf = (dashboard: Dashboard): Annotation[] =>
  (dashboard.annotations?.list ?? []).filter((one) => !one.builtIn && annotationQuery(one) !== '')

/** Whether the dashboard, a panel or a value leads somewhere. */
export const hasLinks = (dashboard: Dashboard): boolean =>
  Boolean(dashboard.links?.length) ||
  panelsOf(dashboard).some(
    ({ links, fieldConfig, options }) =>
      String(options?.content ?? '').includes('/d/') ||
      Boolean(links?.length) ||
      Boolean(fieldConfig?.defaults?.links?.length) ||
      fieldConfig?.overrides?.some(({ properties }) => properties.some(({ id }) => id === 'links')),
  )
