// Answers and their tables after transformations, with the results of Grafana 13.

import { expect, test } from 'vitest'
import { columnOf, titleOf, type Cell, type Context, type DataFrame } from './frames'
import type { Transformation } from './model'
import { transformed } from './transform'

const CONTEXT: Context = { fill: (text) => text.replace('$host', 'x'), zone: 'UTC' }

const frame = (refId: string, columns: Record<string, Cell[]>): DataFrame => ({
  refId,
  columns: Object.entries(columns).map(([name, cells]) =>
    columnOf(name, name === 'Time' ? 'time' : typeof cells[0] === 'number' ? 'number' : 'string', cells),
  ),
})
const series = (host: string, values: Cell[], name = host): DataFrame => ({
  refId: 'A',
  name,
  columns: [
    columnOf('Time', 'time', [1000, 2000]),
    { ...columnOf('Value', 'number', values), labels: { host }, legend: name },
  ],
})
/** The first table as rows of its titles and cells. */
function rows(frames: DataFrame[], ...steps: Transformation[]): Record<string, Cell[]> {
  const [first] = transformed(frames, steps, CONTEXT).frames
  return Object.fromEntries(
    (first?.columns ?? []).map((column) => [titleOf(column, first as DataFrame), column.values]),
  )
}

const [a, b] = [
  frame('A', { Time: [1, 1], host: ['x', 'y'], 'Value #A': [1, 2] }),
  frame('B', { Time: [1, 1], host: ['y', 'x'], 'Value #B': [3, 4] }),
]

test('tables are joined by equal rows, or by a column', () => {
  expect(rows([a, b], { id: 'merge' })).toEqual({
    Time: [1, 1],
    host: ['x', 'y'],
    'Value #A': [1, 2],
    'Value #B': [4, 3],
  })
  const empty = { refId: 'C', columns: [] }
  expect(rows([a, empty], { id: 'merge' })).toEqual({ Time: [1, 1], host: ['x', 'y'], 'Value #A': [1, 2] })
  const joined = { id: 'joinByField', options: { byField: 'host' } }
  expect(rows([a, b], joined)).toEqual({
    host: ['x', 'y'],
    'Time 1': [1, 1],
    'Value #A': [1, 2],
    'Time 2': [1, 1],
    'Value #B': [4, 3],
  })
  const organized = {
    id: 'organize',
    options: {
      excludeByName: { 'Time 1': true, 'Time 2': true },
      indexByName: { 'Value #B': 0 },
      renameByName: { 'Value #A': 'n' },
    },
  }
  expect(Object.keys(rows([a, b], joined, organized))).toEqual(['Value #B', 'host', 'n'])
  const third = frame('C', { host: ['z'], n: [5] })
  expect(rows([a, third], { id: 'joinByField', options: { byField: 'host', mode: 'inner' } })).toEqual({
    host: [],
    Time: [],
    'Value #A': [],
    n: [],
  })
})

test('columns keep the title that they had beside others', () => {
  const steps = [
    { id: 'joinByField', options: { byField: 'host' } },
    { id: 'filterFieldsByName', options: { include: { names: ['host', 'Time 2'] } } },
    { id: 'organize', options: { renameByName: { 'Time 2': 'When' } } },
  ]
  expect(rows([a, b], ...steps)).toEqual({ host: ['x', 'y'], When: [1, 1] })
})

test('series become rows, columns and summaries', () => {
  const both = [series('x', [1, 3]), series('y', [5, null])]
  expect(rows(both, { id: 'reduce', options: { reducers: ['max', 'lastNotNull'] } })).toEqual({
    Field: ['x', 'y'],
    Max: [3, 5],
    'Last *': [3, 5],
  })
  expect(rows(both, { id: 'seriesToRows' })).toEqual({
    Time: [2000, 2000, 1000, 1000],
    Metric: ['x', 'y', 'x', 'y'],
    Value: [3, null, 1, 5],
  })
  expect(
    rows(both, { id: 'calculateField', options: { mode: 'reduceRow', reduce: { reducer: 'sum' }, alias: 'all' } }),
  ).toEqual({
    Time: [1000, 2000],
    x: [1, 3],
    y: [5, null],
    all: [6, 3],
  })
  expect(rows(both, { id: 'labelsToFields' })).toEqual({ Time: [1000, 2000], x: [1, 3], host: ['x', 'x'] })
  const table = transformed(both, [{ id: 'timeSeriesTable' }], CONTEXT).frames[0]
  expect(table?.columns.map((column) => [column.name, column.values, column.trends])).toEqual([
    ['host', ['x', 'y'], undefined],
    [
      'Trend',
      [3, 5],
      [
        [1, 3],
        [5, null],
      ],
    ],
  ])
})

test('rows are grouped, filtered, sorted and calculated', () => {
  const table = frame('A', { team: ['s', 't', 's'], n: [1, 2, 5] })
  const fields = { team: { operation: 'groupby' }, n: { operation: 'aggregate', aggregations: ['sum', 'count'] } }
  expect(rows([table], { id: 'groupBy', options: { fields } })).toEqual({
    team: ['s', 't'],
    'n (sum)': [6, 2],
    'n (count)': [2, 1],
  })
  const filters = [{ fieldName: 'n', config: { id: 'greater', options: { value: 1 } } }]
  expect(
    rows(
      [table],
      { id: 'filterByValue', options: { filters, type: 'include', match: 'all' } },
      { id: 'sortBy', options: { sort: [{ field: 'n', desc: true }] } },
      { id: 'limit', options: { limitField: 1 } },
    ),
  ).toEqual({ team: ['s'], n: [5] })
  const binary = { left: 'n', operator: '*', right: '10' }
  expect(rows([table], { id: 'calculateField', options: { mode: 'binary', binary } })['n * 10']).toEqual([10, 20, 50])
})

test('a join by labels keeps every point of each series', () => {
  const late = series('y', [5, 7])
  late.columns[0] = columnOf('Time', 'time', [2000, 3000])
  expect(rows([series('x', [1, 3]), late], { id: 'joinByLabels', options: { value: 'host' } })).toEqual({
    x: [1, 3, null],
    y: [null, 5, 7],
  })
})

test('texts become columns, and variables stand in options', () => {
  const lines = frame('A', { labels: ['{"host":"x","code":1}', '{"host":"y","code":2}'] })
  expect(rows([lines], { id: 'extractFields', options: { source: 'labels', replace: true } })).toEqual({
    host: ['x', 'y'],
    code: [1, 2],
  })
  const nested = frame('A', { Line: ['{"a":{"b":[5]},"c":true}', 'no JSON'] })
  const jsonPaths = [{ path: 'a.b[0]', alias: 'first' }, { path: 'c' }]
  expect(
    rows([nested], { id: 'extractFields', options: { source: 'Line', format: 'json', jsonPaths, replace: true } }),
  ).toEqual({ first: [5, null], c: ['true', null] })
  const regExp = '/(?<word>\\w+) (?<rest>.*)/'
  expect(
    rows([nested], { id: 'extractFields', options: { source: 'Line', format: 'regexp', regExp, replace: true } }),
  ).toEqual({ word: [null, 'no'], rest: [null, 'JSON'] })
  const renamed = { id: 'renameByRegex', options: { regex: 'Value #(.*)', renamePattern: '$1 of $host' } }
  expect(Object.keys(rows([a], renamed))).toEqual(['Time', 'host', 'A of x'])
})

test('what is unknown or meant for another query changes nothing', () => {
  const steps = [
    { id: 'strange' },
    { id: 'limit', options: { limitField: 0 }, filter: { id: 'byRefId', options: 'B' } },
  ]
  const { frames, skipped } = transformed([a, b], steps, CONTEXT)
  expect(skipped).toEqual(['strange'])
  expect(frames.map((one) => [one.refId, one.columns[0]?.values.length]).sort()).toEqual([
    ['A', 2],
    ['B', 0],
  ])
})
