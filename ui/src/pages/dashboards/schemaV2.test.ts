import { expect, test } from 'vitest'
import { dashboardOf, sectionsOf, variablesOf } from './model'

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
