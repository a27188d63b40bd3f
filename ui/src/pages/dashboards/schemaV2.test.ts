import { expect, test } from 'vitest'
import { isShownBy } from './conditions'
import { moveRow, removeRow } from './edits'
import { flowed, placed } from './layout'
import { dashboardOf, relocated, sectionsOf, variablesOf, type Condition, type Dashboard } from './model'
import { sectionTree, type SectionNode } from './sectionTree'
import { conversionNote, unreadKeys, unreadNotes } from './unreadKeys'
import { ALL } from './variables'

const query = (group: string, expr: string) => ({
  kind: 'PanelQuery',
  spec: {
    refId: 'A',
    hidden: false,
    query: { kind: 'DataQuery', group, version: 'v0', datasource: { name: 'x' }, spec: { expr } },
  },
})
const panel = (id: number, title: string, group: string) => ({
  kind: 'Panel',
  spec: {
    id,
    title,
    data: {
      kind: 'QueryGroup',
      spec: {
        queries: [query('prometheus', 'up')],
        transformations: [{ kind: 'Transformation', group: 'limit', spec: { options: { limitField: 1 } } }],
        queryOptions: { interval: '1m', timeShift: '1d' },
      },
    },
    vizConfig: {
      kind: 'VizConfig',
      group,
      version: '13',
      spec: { options: { a: 1 }, fieldConfig: { defaults: { unit: 's' }, overrides: [] } },
    },
  },
})
const item = (name: string, x: number, y: number) => ({
  kind: 'GridLayoutItem',
  spec: { x, y, width: 12, height: 5, element: { kind: 'ElementReference', name } },
})

test('a dashboard of schema v2 has the panels, positions and variables of a classic one', () => {
  const dashboard = dashboardOf({
    apiVersion: 'dashboard.grafana.app/v2',
    metadata: { name: 'abc', annotations: { 'grafana.app/folder': 'shop' } },
    spec: {
      title: 'New',
      tags: ['shop'],
      elements: { one: panel(1, 'One', 'stat'), two: panel(2, 'Two', 'timeseries'), three: panel(3, 'Three', 'table') },
      layout: {
        kind: 'RowsLayout',
        spec: {
          rows: [
            {
              kind: 'RowsLayoutRow',
              spec: {
                title: 'First',
                repeat: { mode: 'variable', value: 'job' },
                layout: { kind: 'GridLayout', spec: { items: [item('one', 0, 0), item('two', 12, 0)] } },
              },
            },
            {
              kind: 'RowsLayoutRow',
              spec: {
                title: 'Second',
                collapse: true,
                layout: {
                  kind: 'AutoGridLayout',
                  spec: {
                    maxColumnCount: 3,
                    items: [{ kind: 'AutoGridLayoutItem', spec: { element: { name: 'three' } } }],
                  },
                },
              },
            },
          ],
        },
      },
      variables: [
        {
          kind: 'QueryVariable',
          spec: {
            name: 'job',
            hide: 'hideVariable',
            sort: 'alphabeticalAsc',
            query: { kind: 'DataQuery', group: 'prometheus', spec: { query: 'label_values(job)' } },
          },
        },
        { kind: 'SwitchVariable', spec: { name: 'all', current: 'no', enabledValue: 'yes', disabledValue: 'no' } },
      ],
      annotations: [
        {
          kind: 'AnnotationQuery',
          spec: { name: 'Deploys', enable: true, query: { group: 'loki', spec: { expr: '{a="b"}' } } },
        },
      ],
      timeSettings: { from: 'now-6h', to: 'now', autoRefresh: '30s' },
    },
  })
  expect(dashboard).toMatchObject({
    title: 'New',
    uid: 'abc',
    folder: 'shop',
    tags: ['shop'],
    time: { from: 'now-6h' },
    refresh: '30s',
  })
  const sections = sectionsOf(dashboard)
  expect(
    sections.map(({ title, repeat, collapsed, panels }) => [title, repeat, collapsed, panels.map((one) => one.title)]),
  ).toEqual([
    ['First', 'job', false, ['One', 'Two']],
    ['Second', undefined, true, ['Three']],
  ])
  expect(sections[0]?.panels[1]).toMatchObject({
    type: 'timeseries',
    gridPos: { x: 12, y: 1, w: 12, h: 5 },
    interval: '1m',
    timeShift: '1d',
    targets: [{ refId: 'A', expr: 'up', datasource: { type: 'prometheus', uid: 'x' } }],
    transformations: [{ id: 'limit', options: { limitField: 1 } }],
    fieldConfig: { defaults: { unit: 's' } },
  })
  expect(variablesOf(dashboard)).toMatchObject([
    { name: 'job', type: 'query', hide: 2, sort: 1, query: 'label_values(job)', datasource: { type: 'prometheus' } },
    { name: 'all', type: 'custom', query: 'yes,no', current: { value: 'no' } },
  ])
  expect(dashboard.annotations?.list?.[0]).toMatchObject({
    name: 'Deploys',
    expr: '{a="b"}',
    datasource: { type: 'loki' },
  })
})

const grid = (...names: string[]) => ({ kind: 'GridLayout', spec: { items: names.map((name) => item(name, 0, 0)) } })
const rows = (...specs: object[]) => ({
  kind: 'RowsLayout',
  spec: { rows: specs.map((spec) => ({ kind: 'RowsLayoutRow', spec })) },
})
const NESTED = {
  title: 'Nested',
  cursorSync: 'Crosshair',
  timeSettings: { from: 'now-1h', nowDelay: '1m', fiscalYearStartMonth: 0 },
  elements: { one: panel(1, 'One', 'stat'), lost: panel(2, 'Lost', 'stat') },
  layout: rows(
    { title: 'A', future: true, layout: rows({ title: 'A1', layout: grid('one') }, { title: 'A2', layout: grid() }) },
    { title: 'B', layout: { kind: 'CanvasLayout', spec: {} } },
  ),
}

test('every key that is not read is named', () => {
  expect(unreadNotes(NESTED)).toEqual([
    'These keys are not read: CanvasLayout, RowsLayoutRow.future, timeSettings.nowDelay.',
    'The layout has no place for these elements: lost.',
  ])
  expect(unreadKeys(NESTED)).toEqual(['cursorSync', 'options.a'])
  expect(conversionNote(NESTED)).toContain(
    'dropped: CanvasLayout, RowsLayoutRow.future, cursorSync, timeSettings.nowDelay, elements.lost.',
  )
})

test('a document of schema v2 is stored as it is, with or without its envelope', () => {
  const changes = { title: 'Other', uid: 'u', folder: 'f' }
  expect(relocated(NESTED, changes)).toEqual({ ...NESTED, ...changes })
  const wrapped = relocated({ kind: 'Dashboard', metadata: { name: 'old' }, spec: NESTED }, changes)
  expect(wrapped).toMatchObject({ kind: 'Dashboard', spec: { ...NESTED, title: 'Other' } })
  for (const stored of [wrapped, relocated(NESTED, changes)]) expect(dashboardOf(stored)).toMatchObject(changes)
})

test('a row is moved and removed with the rows within it', () => {
  const text = (nodes: SectionNode[]): string =>
    nodes.map(({ section, children }) => section.title + (children.length > 0 ? `(${text(children)})` : '')).join(' ')
  const outline = (dashboard: Dashboard) => text(sectionTree(dashboard))
  const dashboard = dashboardOf(NESTED)
  const [a = '', a1 = '', a2 = '', b = ''] = sectionsOf(dashboard).map(({ key }) => key)
  expect(outline(dashboard)).toBe('A(A1 A2) B')
  expect([moveRow(dashboard, a, 1), moveRow(dashboard, b, -1)].map(outline)).toEqual(['B A(A1 A2)', 'B A(A1 A2)'])
  expect([moveRow(dashboard, a1, 1), moveRow(dashboard, a2, 1)].map(outline)).toEqual(['A(A2 A1) B', 'A(A1 A2) B'])
  expect([removeRow(dashboard, a, false), removeRow(dashboard, a, true)].map(outline)).toEqual(['B', 'A1 A2 B'])
})

test('an automatic grid has as many columns as fit', () => {
  const items = Array.from({ length: 3 }, () => ({ kind: 'AutoGridLayoutItem', spec: { element: { name: 'one' } } }))
  const { panels = [] } = dashboardOf({ ...NESTED, layout: { kind: 'AutoGridLayout', spec: { items } } })
  const places = (widthPx: number) =>
    flowed(placed(panels, new Map(), ''), widthPx).map(({ place: { x, y, w } }) => `${x},${y},${w}`)
  expect(places(1400)).toEqual(['0,0,8', '8,0,8', '16,0,8'])
  expect(places(1000)).toEqual(['0,0,12', '12,0,12', '0,8,12'])
})

test.each<[Condition, boolean | undefined]>([
  [{ type: 'variable', variable: 'all', operator: 'equals', value: 'b' }, true],
  [{ type: 'variable', variable: 'all', operator: 'notMatches', value: '^a' }, false],
  [{ type: 'variable', variable: 'none', operator: 'matches', value: '.+' }, false],
  [{ type: 'variable', variable: 'failed', operator: 'matches', value: '.+' }, undefined],
  [{ type: 'variable', variable: 'all', operator: 'matches', value: '(' }, undefined],
  [{ type: 'range', value: '1h' }, true],
  [{ type: 'range', value: '30m' }, false],
  [{ type: 'data', value: true }, undefined],
])('the condition %j is %s', (condition, expected) => {
  const state = (name: string, options: string[], chosen: string[], error = '') =>
    [name, { variable: { name, type: 'query' }, options, chosen, error }] as const
  const values = new Map([state('all', ['a', 'b'], [ALL]), state('none', [], []), state('failed', [], [], 'down')])
  const shown = [false, true].map((hides) =>
    isShownBy({ hides, needsAll: true, items: [condition] }, { values, range: { startMs: 0, endMs: 3_600_000 } }),
  )
  expect(shown).toEqual([expected ?? true, !expected])
})
