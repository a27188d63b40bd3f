// Dashboards of Grafana's schema v2 in the classic form: elements become panels, and the layout their positions.

import type { Annotation, DashboardLink, Dashboard, Link, Panel, Target, Transformation, Variable } from './model'

type Json = Record<string, unknown>

const objectOf = (value: unknown): Json => (value && typeof value === 'object' ? (value as Json) : {})
const listOf = (value: unknown): Json[] => (Array.isArray(value) ? (value as unknown[]).map(objectOf) : [])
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
  const spec = specOf(element)
  if (objectOf(element).kind === 'LibraryPanel')
    return { id: Number(spec.id), type: 'library panel', title: textOf(spec.title) ?? '' }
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

const COLUMNS = 24
const ROW_PX = 38
const WIDTHS: Record<string, number> = { narrow: 4, standard: 3, wide: 2 }
const HEIGHTS: Record<string, number> = { short: 5, standard: 8, tall: 13 }

interface Placed {
  panels: Panel[]
  /** First free row below. */
  y: number
}

/** Panels of a layout from row `y` on. Rows and tabs become rows. */
function place(layout: unknown, elements: Json, y: number): Placed {
  const { kind } = objectOf(layout)
  const spec = specOf(layout)
  const element = (item: Json) => panelOf(elements[String(objectOf(item.element).name)])
  const repeated = (item: Json): Partial<Panel> => {
    const { value, direction, maxPerRow } = objectOf(item.repeat)
    return typeof value === 'string'
      ? {
          repeat: value,
          repeatDirection: textOf(direction) ?? 'h',
          ...(maxPerRow ? { maxPerRow: Number(maxPerRow) } : {}),
        }
      : {}
  }
  if (kind === 'GridLayout') {
    const items = listOf(spec.items).map(({ spec: item }) => objectOf(item))
    const panels = items.map((item): Panel => {
      const gridPos = { x: Number(item.x), y: y + Number(item.y), w: Number(item.width), h: Number(item.height) }
      return { ...element(item), ...repeated(item), gridPos }
    })
    return { panels, y: Math.max(y, ...panels.map(({ gridPos }) => (gridPos?.y ?? 0) + (gridPos?.h ?? 0))) }
  }
  if (kind === 'AutoGridLayout') {
    const items = listOf(spec.items).map(({ spec: item }) => objectOf(item))
    const most = Number(spec.maxColumnCount ?? 3)
    const columns = Math.max(1, Math.min(most, WIDTHS[String(spec.columnWidthMode)] ?? most, items.length))
    const w = Math.floor(COLUMNS / columns)
    const h = HEIGHTS[String(spec.rowHeightMode)] ?? Math.max(3, Math.round(Number(spec.rowHeight ?? 320) / ROW_PX))
    const panels = items.map((item, at): Panel => ({
      ...element(item),
      ...repeated(item),
      gridPos: { x: (at % columns) * w, y: y + Math.floor(at / columns) * h, w, h },
    }))
    return { panels, y: y + Math.ceil(items.length / columns) * h }
  }
  const result: Placed = { panels: [], y }
  for (const part of [...listOf(spec.rows), ...listOf(spec.tabs)]) {
    const { title, collapse, hideHeader, layout: inner, repeat } = objectOf(part.spec)
    const row: Panel = {
      type: 'row',
      title: hideHeader === true ? '' : (textOf(title) ?? ''),
      collapsed: collapse === true,
      gridPos: { x: 0, y: result.y, w: COLUMNS, h: 1 },
      panels: [],
      ...(textOf(objectOf(repeat).value) ? { repeat: String(objectOf(repeat).value) } : {}),
    }
    const below = place(inner, elements, result.y + 1)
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
  const { query, hide, sort, pluginId, ...spec } = objectOf(kind.spec)
  const type = VARIABLE_TYPES[String(kind.kind)] ?? String(kind.kind)
  const common = {
    ...spec,
    name: String(spec.name),
    type,
    hide: HIDDEN[String(hide)] ?? 0,
    sort: Math.max(0, SORTS.indexOf(String(sort))),
  }
  if (type === 'switch') {
    const { current, enabledValue = 'true', disabledValue = 'false' } = spec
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
    description: textOf(document.description) ?? '',
    tags: Array.isArray(document.tags) ? (document.tags as string[]) : [],
    panels: place(document.layout, objectOf(document.elements), 0).panels,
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
