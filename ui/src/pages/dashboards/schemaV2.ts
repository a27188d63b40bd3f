// Dashboards of Grafana's schema v2 in the classic form: elements become panels, and the layout their positions. Keys that begin with
// `trefoil` hold what the classic schema lacks. `unreadKeys.ts` lists the keys that are read here.

import type {
  Annotation,
  Condition,
  ConditionGroup,
  DashboardLink,
  Dashboard,
  Flow,
  Link,
  Panel,
  SectionSettings,
  Target,
  Transformation,
  Variable,
} from './model'

type Json = Record<string, unknown>

export const objectOf = (value: unknown): Json => (value && typeof value === 'object' ? (value as Json) : {})
export const listOf = (value: unknown): Json[] => (Array.isArray(value) ? (value as unknown[]).map(objectOf) : [])
const specOf = (value: unknown): Json => objectOf(objectOf(value).spec)
/** Nothing, where an optional text is missing. */
const textOf = (value: unknown): string | undefined => (typeof value === 'string' ? value : undefined)

export const isSchemaV2 = (document: Json): boolean => 'elements' in document && 'layout' in document

/** A query with its data source. Earlier drafts of the schema name its type in `kind`. */
function queryOf(kind: unknown, owner: Json = {}): Json {
  const { kind: name, group, datasource, spec } = objectOf(kind)
  const source = objectOf(datasource ?? owner.datasource)
  const type = textOf(group) ?? (name === 'DataQuery' ? undefined : textOf(name))
  return { ...objectOf(spec), datasource: { type, uid: textOf(source.name) ?? textOf(source.uid) } }
}

function panelOf(element: unknown): Panel {
  if (element === undefined) return { type: 'missing element' }
  const spec = specOf(element)
  if (objectOf(element).kind === 'LibraryPanel')
    return {
      id: Number(spec.id),
      type: 'library panel',
      title: textOf(spec.title) ?? '',
      libraryPanel: objectOf(spec.libraryPanel),
    }
  const data = specOf(spec.data)
  const { kind, group, spec: look } = objectOf(spec.vizConfig)
  const { fieldConfig, options } = objectOf(look)
  const transformations = listOf(data.transformations).map((one): Transformation => ({
    id: textOf(one.group) ?? String(one.kind),
    ...objectOf(one.spec),
  }))
  return {
    id: Number(spec.id),
    type: textOf(group) ?? String(kind),
    title: textOf(spec.title) ?? '',
    description: textOf(spec.description) ?? '',
    links: listOf(spec.links) as Link[],
    transparent: spec.transparent === true,
    targets: listOf(data.queries).map((query): Target => {
      const { refId, hidden, query: asked, datasource } = objectOf(query.spec)
      return { ...queryOf(asked, { datasource }), refId: String(refId), hide: hidden === true }
    }),
    transformations,
    fieldConfig: fieldConfig as NonNullable<Panel['fieldConfig']>,
    options: objectOf(options),
    ...objectOf(data.queryOptions),
  }
}

const CONDITION_TYPES: Record<string, Condition['type']> = {
  ConditionalRenderingVariable: 'variable',
  ConditionalRenderingData: 'data',
  ConditionalRenderingTimeRangeSize: 'range',
}

function conditionOf(group: unknown): ConditionGroup | undefined {
  const { visibility, condition, items: all } = specOf(group)
  const items = listOf(all).flatMap(({ kind, spec }): Condition[] => {
    const type = CONDITION_TYPES[String(kind)]
    return type ? [{ value: '', ...objectOf(spec), type }] : []
  })
  return items.length > 0 ? { hides: visibility === 'hide', needsAll: condition !== 'or', items } : undefined
}

const COLUMNS = 24
const ROW_PX = 38
const WIDTHS_PX: Record<string, number> = { narrow: 192, standard: 448, wide: 768 }
const HEIGHTS: Record<string, number> = { short: 5, standard: 8, tall: 13 }

interface Placed {
  panels: Panel[]
  /** First free row below. */
  y: number
}

/** The panel of an item of a grid, without its position. */
function itemPanel(item: Json, elements: Json): Panel {
  const { value, direction, maxPerRow } = objectOf(item.repeat)
  const condition = conditionOf(item.conditionalRendering)
  return {
    ...panelOf(elements[String(objectOf(item.element).name)]),
    ...(typeof value === 'string' && { repeat: value, repeatDirection: textOf(direction) ?? 'h' }),
    ...(Boolean(maxPerRow) && { maxPerRow: Number(maxPerRow) }),
    ...(condition && { trefoilCondition: condition }),
  }
}

function placeGrid(spec: Json, elements: Json, top: number): Placed {
  const panels = listOf(spec.items)
    .map(specOf)
    .map((item) => {
      const { x = 0, y = 0, width = 12, height = 8 } = item
      const gridPos = { x: Number(x), y: top + Number(y), w: Number(width), h: Number(height) }
      return { ...itemPanel(item, elements), gridPos }
    })
  return { panels, y: Math.max(top, ...panels.map(({ gridPos }) => gridPos.y + gridPos.h)) }
}

/** The positions are those on a wide screen. They count for the editor, and for Grafana after an edit. */
function placeAutoGrid(spec: Json, elements: Json, top: number): Placed {
  const items = listOf(spec.items).map(specOf)
  const { maxColumnCount = 3, columnWidthMode = 'standard', columnWidth, rowHeightMode = 'standard', rowHeight } = spec
  const trefoilFlow: Flow = {
    columnsMax: Math.max(1, Math.min(COLUMNS, Number(maxColumnCount) || 1)),
    widthPxMin: WIDTHS_PX[String(columnWidthMode)] ?? (Number(columnWidth) || 448),
  }
  const columns = Math.max(1, Math.min(trefoilFlow.columnsMax, items.length))
  const w = Math.floor(COLUMNS / columns)
  const h = HEIGHTS[String(rowHeightMode)] ?? Math.max(3, Math.round((Number(rowHeight) || 320) / ROW_PX))
  const panels = items.map((item, at) => ({
    ...itemPanel(item, elements),
    trefoilFlow,
    gridPos: { x: (at % columns) * w, y: top + Math.floor(at / columns) * h, w, h },
  }))
  return { panels, y: top + Math.ceil(items.length / columns) * h }
}

function rowOf(part: Json, isTab: boolean, depth: number, y: number): Panel {
  const [variables, condition] = [listOf(part.variables).map(variableOf), conditionOf(part.conditionalRendering)]
  const repeat = textOf(objectOf(part.repeat).value)
  const hidesHeading = part.hideHeader === true
  const trefoilSection: SectionSettings = {
    depth,
    ...(isTab && { isTab }),
    ...(hidesHeading && { hidesHeading }),
    ...(variables.length > 0 && { variables }),
    ...(condition && { condition }),
  }
  return {
    type: 'row',
    title: textOf(part.title) ?? '',
    collapsed: part.collapse === true && !hidesHeading,
    gridPos: { x: 0, y, w: COLUMNS, h: 1 },
    panels: [],
    trefoilSection,
    ...(repeat && { repeat }),
  }
}

/** Panels of a layout from row `y` on. Rows and tabs become rows, each followed by those within it. */
function place(layout: unknown, elements: Json, y: number, depth: number): Placed {
  const [{ kind }, spec] = [objectOf(layout), specOf(layout)]
  if (kind === 'GridLayout') return placeGrid(spec, elements, y)
  if (kind === 'AutoGridLayout') return placeAutoGrid(spec, elements, y)
  const result: Placed = { panels: [], y }
  for (const part of [...listOf(spec.rows), ...listOf(spec.tabs)].map(specOf)) {
    const row = rowOf(part, kind === 'TabsLayout', depth, result.y)
    const below = place(part.layout, elements, result.y + 1, depth + 1)
    // Panels of a closed row are part of it.
    if (row.collapsed && !below.panels.some((panel) => panel.type === 'row'))
      result.panels.push({ ...row, panels: below.panels })
    else result.panels.push(row, ...below.panels)
    result.y = below.y
  }
  return result
}

const VARIABLE_TYPES: Record<string, string> = {
  QueryVariable: 'query',
  DatasourceVariable: 'datasource',
  CustomVariable: 'custom',
  IntervalVariable: 'interval',
  ConstantVariable: 'constant',
  TextVariable: 'textbox',
  AdhocVariable: 'adhoc',
  GroupByVariable: 'groupby',
  SwitchVariable: 'switch',
}
const HIDDEN: Record<string, number> = { hideLabel: 1, hideVariable: 2 }
const SORTS =
  'disabled alphabeticalAsc alphabeticalDesc numericalAsc numericalDesc alphabeticalCaseInsensitiveAsc alphabeticalCaseInsensitiveDesc naturalAsc naturalDesc'.split(
    ' ',
  )

function variableOf(kind: Json): Variable {
  const { query, hide, sort, pluginId, enabledValue = 'true', disabledValue = 'false', ...spec } = objectOf(kind.spec)
  const type = VARIABLE_TYPES[String(kind.kind)] ?? String(kind.kind)
  const common = {
    ...spec,
    name: String(spec.name),
    type,
    hide: HIDDEN[String(hide)] ?? 0,
    sort: Math.max(0, SORTS.indexOf(String(sort))),
  }
  if (type === 'switch') {
    const { current } = spec
    const values = [enabledValue, disabledValue].map(String)
    return {
      ...common,
      type: 'custom',
      query: values.join(','),
      current: { text: String(current), value: String(current) },
    }
  }
  if (type === 'datasource') return { ...common, query: pluginId }
  if (type === 'adhoc') {
    const source = objectOf(kind.datasource ?? spec.datasource)
    return { ...common, datasource: { type: textOf(kind.group) ?? textOf(source.type) ?? '' } }
  }
  if (type !== 'query') return { ...common, query }
  const { datasource, ...asked } = queryOf(query)
  const text = textOf(asked.query) ?? textOf(asked.expr) ?? textOf(asked.__legacyStringValue)
  return { ...common, datasource: objectOf(datasource), query: text ?? asked }
}

/** The classic form of a dashboard of schema v2. */
export function fromSchemaV2(document: Json): Dashboard {
  const time = objectOf(document.timeSettings)
  return {
    title: textOf(document.title) ?? '',
    ...(textOf(document.uid) && { uid: String(document.uid) }),
    ...(textOf(document.folder) && { folder: String(document.folder) }),
    description: textOf(document.description) ?? '',
    tags: Array.isArray(document.tags) ? (document.tags as string[]) : [],
    panels: place(document.layout, objectOf(document.elements), 0, 0).panels,
    templating: { list: listOf(document.variables).map(variableOf) },
    annotations: {
      list: listOf(document.annotations).map((one): Annotation => {
        const { query, builtIn, legacyOptions, ...spec } = objectOf(one.spec)
        return { ...objectOf(legacyOptions), ...spec, ...queryOf(query), builtIn: builtIn === true ? 1 : 0 }
      }),
    },
    links: listOf(document.links) as DashboardLink[],
    time: { from: textOf(time.from) ?? 'now-1h', to: textOf(time.to) ?? 'now' },
    refresh: textOf(time.autoRefresh) ?? '',
    timezone: textOf(time.timezone) ?? '',
  }
}
