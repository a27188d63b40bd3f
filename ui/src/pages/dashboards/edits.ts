// Changes of a dashboard while it is edited. Each gives a new document, so that it can be undone.

import { below, joined, moved, type GridPlace } from './layout'
import { panelsOf, sectionsOf, type Dashboard, type Panel, type Section } from './model'
import { depthOf } from './sectionTree'
import { renameReferences } from './variables'

const nextId = (dashboard: Dashboard): number => Math.max(0, ...panelsOf(dashboard).map((panel) => panel.id ?? 0)) + 1

/** The document with other sections. Rows of old documents become panels. */
function withSections(dashboard: Dashboard, sections: Section[]): Dashboard {
  const { rows: _rows, ...rest } = dashboard
  return { ...rest, panels: joined(sections) }
}

const changeSection = (dashboard: Dashboard, key: string, change: (section: Section) => Section): Dashboard =>
  withSections(
    dashboard,
    sectionsOf(dashboard).map((section) => (section.key === key ? change(section) : section)),
  )

/** Replaces a panel by others, or by none, and leaves everything else as it is. */
export function replacePanel(dashboard: Dashboard, panel: Panel, others: Panel[]): Dashboard {
  const replace = (panels: Panel[]): Panel[] =>
    panels.flatMap((one) => (one === panel ? others : [one.panels ? { ...one, panels: replace(one.panels) } : one]))
  if (dashboard.panels?.length || !dashboard.rows) return { ...dashboard, panels: replace(dashboard.panels ?? []) }
  // Panels of old rows are placed when they are read.
  const isMeant = (one: Panel) => one === panel || (one.id !== undefined && one.id === panel.id)
  const sections = sectionsOf(dashboard).map((section) => ({
    ...section,
    panels: section.panels.flatMap((one) => (isMeant(one) ? others : [one])),
  }))
  return withSections(dashboard, sections)
}

export const movePanel = (dashboard: Dashboard, key: string, panel: Panel, place: GridPlace): Dashboard =>
  changeSection(dashboard, key, (section) => {
    const top = Math.min(...section.panels.map((one) => one.gridPos?.y ?? 0))
    // An automatic grid would undo the move.
    const panels = section.panels.map(({ trefoilFlow: _flow, ...one }) => ({
      ...one,
      gridPos: { ...placeOf(one), y: placeOf(one).y - top },
    }))
    const own = panels[section.panels.indexOf(panel)]
    return own ? { ...section, panels: moved(panels, own, { ...place, y: place.y - top }) } : section
  })

const placeOf = (panel: Panel): GridPlace => panel.gridPos ?? { x: 0, y: 0, w: 12, h: 8 }

export const EMPTY_DASHBOARD: Dashboard = {
  title: 'New dashboard',
  panels: [],
  templating: { list: [] },
  time: { from: 'now-1h', to: 'now' },
}

export const NEW_PANEL_TITLE = 'New panel'

/** Names a series by the labels that set it apart. In Grafana, only Prometheus queries know it. */
export const AUTO_LEGEND = '__auto'

/** The style of the charts of built-in dashboards. */
export const LINE_STYLE = { axisSoftMin: 0, lineWidth: 2 }
/** The style for counts of log lines or spans in each step. */
export const BAR_STYLE = { axisSoftMin: 0, drawStyle: 'bars', fillOpacity: 80, stacking: { mode: 'normal' } }

/** A new panel at the end of the last open section: in the right half if that is free, or else below the others. */
export function newPanel(dashboard: Dashboard): Panel {
  const sections = sectionsOf(dashboard)
  const panels = (sections.findLast((section) => !section.collapsed) ?? sections.at(-1))?.panels ?? []
  const [w, h, bottom] = [12, 8, below(panels)]
  const lowest = panels.map(placeOf).filter((place) => place.y + place.h > bottom - h)
  const fitsBeside = lowest.length > 0 && lowest.every((place) => place.x + place.w <= w && place.h >= h)
  return {
    id: nextId(dashboard),
    type: 'timeseries',
    title: NEW_PANEL_TITLE,
    trefoilValue: 'extremes',
    gridPos: fitsBeside ? { x: w, y: bottom - h, w, h } : { x: 0, y: bottom, w, h },
    datasource: { type: 'prometheus' },
    targets: [{ refId: 'A', expr: '', legendFormat: AUTO_LEGEND, datasource: { type: 'prometheus' } }],
    fieldConfig: { defaults: { custom: { ...LINE_STYLE } }, overrides: [] },
    options: { legend: { showLegend: true, displayMode: 'list', placement: 'bottom', calcs: [] } },
  }
}

export function addPanel(dashboard: Dashboard, panel: Panel): Dashboard {
  // Rows of old documents are not read where there are panels.
  const { panels = [], ...rest } =
    dashboard.rows && !dashboard.panels?.length ? withSections(dashboard, sectionsOf(dashboard)) : dashboard
  return { ...rest, panels: [...panels, panel] }
}

export const copyPanel = (dashboard: Dashboard, panel: Panel): Dashboard => {
  const place = placeOf(panel)
  const copy = { ...structuredClone(panel), id: nextId(dashboard), title: `${panel.title ?? ''} (copy)` }
  return replacePanel(dashboard, panel, [panel, { ...copy, gridPos: { ...place, y: place.y + place.h } }])
}

export function addRow(dashboard: Dashboard): Dashboard {
  const row: Panel = { id: nextId(dashboard), type: 'row', title: 'New row', collapsed: false, panels: [] }
  return withSections(dashboard, [
    ...sectionsOf(dashboard),
    { key: 'new', row, title: 'New row', collapsed: false, repeat: undefined, panels: [] },
  ])
}

export const renameRow = (dashboard: Dashboard, key: string, title: string): Dashboard =>
  changeSection(dashboard, key, (section) =>
    section.row ? { ...section, title, row: { ...section.row, title } } : section,
  )

/** The section at a position with the rows and tabs within it. */
function blockAt(sections: Section[], at: number): Section[] {
  const [first, ...rest] = at < 0 ? [] : sections.slice(at)
  if (!first) return []
  const end = rest.findIndex((section) => depthOf(section) <= depthOf(first))
  return [first, ...(end < 0 ? rest : rest.slice(0, end))]
}

const raised = (section: Section): Section =>
  section.row?.trefoilSection
    ? {
        ...section,
        row: { ...section.row, trefoilSection: { ...section.row.trefoilSection, depth: depthOf(section) - 1 } },
      }
    : section

/** Removes a heading. Its panels and rows stay with the section above it, or go with it. */
export function removeRow(dashboard: Dashboard, key: string, keepsPanels: boolean): Dashboard {
  const sections: Section[] = []
  const all = sectionsOf(dashboard)
  const block = blockAt(
    all,
    all.findIndex((section) => section.key === key),
  )
  for (const section of all) {
    if (!keepsPanels && block.includes(section)) continue
    if (section.key !== key) {
      sections.push(block.includes(section) ? raised(section) : section)
      continue
    }
    const above = sections.at(-1)
    if (!above) {
      sections.push({ key: 'top', title: '', collapsed: false, repeat: undefined, panels: section.panels })
      continue
    }
    const shift = below(above.panels) - Math.min(...section.panels.map((panel) => placeOf(panel).y), Infinity)
    const panels = section.panels.map((panel) => {
      const place = placeOf(panel)
      return { ...panel, gridPos: { ...place, y: place.y + shift } }
    })
    sections[sections.length - 1] = { ...above, panels: [...above.panels, ...panels] }
  }
  return withSections(dashboard, sections)
}

/** Puts a section before the one above it, or after the one below. */
export function moveRow(dashboard: Dashboard, key: string, distance: -1 | 1): Dashboard {
  const sections = sectionsOf(dashboard)
  const at = sections.findIndex((section) => section.key === key)
  const own = blockAt(sections, at)
  const [section] = own
  if (!section) return dashboard
  const otherAt =
    distance > 0
      ? at + own.length
      : sections.findLastIndex((one, index) => index < at && depthOf(one) <= depthOf(section))
  const other = blockAt(sections, otherAt)
  if (!other[0]?.row || depthOf(other[0]) !== depthOf(section)) return dashboard
  const swapped = distance > 0 ? [...other, ...own] : [...own, ...other]
  sections.splice(Math.min(at, otherAt), swapped.length, ...swapped)
  return withSections(dashboard, sections)
}

/** Puts a panel below the others of another section. */
export function movePanelTo(dashboard: Dashboard, panel: Panel, key: string): Dashboard {
  const sections = sectionsOf(dashboard).map((section) => {
    const panels = section.panels.filter((one) => one !== panel)
    if (section.key !== key) return { ...section, panels }
    return { ...section, panels: [...panels, { ...panel, gridPos: { ...placeOf(panel), x: 0, y: below(panels) } }] }
  })
  return withSections(dashboard, sections)
}

/** Renames a variable with its references, which are `$name`, `${name…}`, `[[name…]]` and `repeat`. Both names must be words. */
export function renameVariable(dashboard: Dashboard, from: string, to: string): Dashboard {
  const renamed = JSON.parse(JSON.stringify(dashboard), (key, value: unknown) => {
    // In `renamePattern`, `$1` is a group of a regular expression.
    if (typeof value !== 'string' || key === 'renamePattern') return value
    return (key === 'repeat' || key === 'variable') && value === from ? to : renameReferences(value, from, to)
  }) as Dashboard
  for (const variable of renamed.templating?.list ?? []) if (variable.name === from) variable.name = to
  return renamed
}
