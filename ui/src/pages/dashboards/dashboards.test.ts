import { expect, test } from 'vitest'
import { moved, placed } from './layout'
import { dashboardOf, sectionsOf, type Panel } from './model'
import { importNotes } from './notes'
import { ALL, filtered, interpolate, matchersOf, signalOf, type Values, type VariableState } from './variables'

const values: Values = new Map([
  [
    'job',
    {
      variable: { name: 'job', type: 'query', multi: true, includeAll: true },
      options: ['a', 'b.c'],
      chosen: ['a', 'b.c'],
      error: '',
    },
  ],
  ['one', { variable: { name: 'one', type: 'custom' }, options: ['x'], chosen: ['x'], error: '' }],
  [
    'all',
    {
      variable: { name: 'all', type: 'query', includeAll: true, allValue: '.*' },
      options: ['x'],
      chosen: [ALL],
      error: '',
    },
  ],
])

test('variables in queries', () => {
  expect(interpolate('up{job=~"$job", a="${one}", b="[[one]]", c=~"$all"}', values)).toBe(
    'up{job=~"(a|b\\\\.c)", a="x", b="x", c=~".*"}',
  )
  expect(interpolate('${job:csv} ${job:json} $unknown $__interval', values)).toBe(
    'a,b.c ["a","b.c"] $unknown $__interval',
  )
  expect(interpolate('$job on $all', values, 'text')).toBe('a + b.c on All')
  expect(filtered(['up{host="h1"} 1', 'up{host="h2"} 1'], '/.*host="([^"]*)".*/')).toEqual(['h1', 'h2'])
})

test('All of a variable without values selects nothing', () => {
  const variable = { name: 'host', type: 'query', includeAll: true }
  expect(interpolate('$host', new Map([['host', { variable, options: [], chosen: [ALL], error: '' }]]))).toBe('()')
})

test('the kind of a data source is enough', () => {
  const dashboard = {
    __inputs: [{ name: 'DS_X', pluginId: 'loki' }],
    templating: { list: [{ name: 'datasource', type: 'datasource', query: 'prometheus' }] },
  }
  expect(signalOf(dashboard, '${DS_X}')).toBe('logs')
  expect(signalOf(dashboard, { uid: '$datasource' })).toBe('metrics')
  expect(signalOf(dashboard, undefined, { type: 'tempo', uid: 'x' })).toBe('traces')
})

const panel = (id: number, x: number, y: number, w = 12, h = 8, more: Partial<Panel> = {}): Panel => ({
  id,
  type: 'stat',
  title: `p${id}`,
  gridPos: { x, y, w, h },
  ...more,
})

test('sections, repeated panels, and moves', () => {
  const panels = [
    panel(1, 0, 0),
    { id: 2, type: 'row', title: 'Row', gridPos: { x: 0, y: 8, w: 24, h: 1 } },
    panel(3, 0, 9, 12, 4, { repeat: 'job' }),
    panel(4, 0, 13),
  ]
  const sections = sectionsOf({ panels })
  expect(sections.map((section) => section.panels.map((one) => one.id))).toEqual([[1], [3, 4]])
  const places = placed(sections[1]?.panels ?? [], values, 's').map(({ place }) => place)
  expect(places).toEqual([
    { x: 0, y: 0, w: 12, h: 4 },
    { x: 12, y: 0, w: 12, h: 4 },
    { x: 0, y: 4, w: 12, h: 8 },
  ])
  const [first, second] = [panel(1, 0, 0), panel(2, 0, 8)]
  const after = moved([first, second], second, { x: 0, y: 0, w: 12, h: 8 })
  expect(after.map((one) => [one.id, one.gridPos?.y])).toEqual([
    [2, 0],
    [1, 8],
  ])
})

test('old rows and unknown panels', () => {
  const dashboard = dashboardOf({
    dashboard: {
      rows: [
        {
          title: 'A',
          panels: [
            { type: 'graph', span: 6 },
            { type: 'news', title: 'N', span: 6 },
          ],
        },
      ],
    },
  })
  expect(sectionsOf(dashboard)[0]?.panels.map((one) => one.gridPos?.x)).toEqual([0, 12])
  expect(importNotes(dashboard, new Map([['timeseries', true]]), [])).toEqual([
    '“N”: the panel type news is not supported. Queries are shown as links.',
  ])
  expect(() => dashboardOf({ title: 'x' })).toThrow('it has no panels')
})

test('an import names everything that will be missing', () => {
  const target = { refId: 'A', expr: 'up' }
  const dashboard = dashboardOf({
    panels: [
      { type: 'stat', title: 'A', datasource: { type: 'postgres' }, targets: [target] },
      {
        type: 'stat',
        title: 'B',
        datasource: { type: 'postgres' },
        targets: [target],
        alert: { name: 'B is high' },
        links: [
          { url: '/d/x1/sister?var-a=$a' },
          { url: 'd/x2/brother' },
          { url: '/d/$board' },
          { url: 'https://a.b' },
        ],
      },
      {
        type: 'stat',
        title: 'C',
        datasource: { type: 'prometheus' },
        targets: [{ ...target, datasource: { type: '__expr__' } }],
      },
      {
        type: 'table',
        title: 'D',
        datasource: '${source}',
        targets: [target],
        transformations: [{ id: 'heatmap' }, { id: 'merge' }],
      },
    ],
    templating: {
      list: [
        { name: 'source', type: 'datasource', query: 'prometheus' },
        { name: 'user', type: 'query', datasource: { type: 'mysql' } },
        { name: 'group', type: 'groupby' },
      ],
    },
    annotations: {
      list: [{ name: 'Deploys', datasource: { type: 'elasticsearch' }, query: 'x' }, { name: 'Notes' }, { builtIn: 1 }],
    },
  })
  expect(
    importNotes(
      dashboard,
      new Map([
        ['stat', true],
        ['table', true],
      ]),
      [{ name: 'sister', title: 'Sister' }],
    ),
  ).toEqual([
    '“A”, “B”: queries postgres. Only logs, metrics and traces of this server can be queried.',
    '“D”: the transformation heatmap is not supported.',
    '“B”: The panel’s alert is not imported. Create an alert rule under Alerts.',
    '“C”: Expressions over other queries are not supported.',
    'The variable group has the unsupported type groupby and keeps its stored value.',
    'The variable user queries mysql, which is not supported, and keeps its stored value.',
    'The annotation “Deploys” queries elasticsearch, which is not supported.',
    'The annotation “Notes” shows annotations from Grafana’s database, which an exported dashboard does not contain.',
    'Links to “brother” appear as soon as these dashboards are imported.',
  ])
})

test('filters of a dashboard become matchers for the signal of their source', () => {
  const filter = (name: string, type: string, chosen: string[]): [string, VariableState] => [
    name,
    { variable: { name, type: 'adhoc', datasource: { type } }, options: [], chosen, error: '' },
  ]
  const filters: Values = new Map([
    filter('a', 'prometheus', ['job|=~|a|b', 'x|>|1', '||']),
    filter('b', 'loki', ['pod|!=|"c"']),
  ])
  expect(matchersOf({}, filters, 'metrics')).toEqual(['job=~"a|b"'])
  expect(matchersOf({}, filters, 'logs')).toEqual(['pod!=`"c"`'])
})
