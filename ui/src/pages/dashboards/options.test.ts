// Options of imported dashboards that change the numbers of a panel.

import { beforeEach, expect, test, vi } from 'vitest'
import { thresholdsOf } from './display'
import { columnOf } from './frames'
import { shownLink } from './links'
import { dashboardOf, type Dashboard, type Panel } from './model'
import { importNotes } from './notes'
import { fetchPanel } from './panelData'
import { heatmapData } from './panels/heatmap'
import { histogramValues } from './panels/histogram'
import { groupBy, groupingToMatrix } from './transforms/rows'
import { loadVariables } from './variableValues'

const server = vi.hoisted(() => ({
  requests: [] as Record<string, unknown>[],
  answer: {} as unknown,
  route: { zone: 'UTC', isLiveRange: true, from: 'now-7d', to: 'now', range: { startMs: 0, endMs: 1 } },
}))
vi.mock('../../state/route.svelte', () => ({ route: server.route }))
vi.mock('../../api/client', () => ({
  getJson: (path: string, params: object) => {
    server.requests.push({ path, ...params })
    return Promise.resolve(server.answer)
  },
}))

const endMs = Date.parse('2026-03-31T12:00:00Z')
const WEEK = { startMs: endMs - 7 * 86_400_000, endMs }
const [LOKI, TEMPO] = [{ type: 'loki' }, { type: 'tempo' }]
const { signal } = new AbortController()

const answerWith = (resultType: string, result: unknown[]) => (server.answer = { data: { resultType, result } })
const vector = (values: Record<string, number>) =>
  answerWith(
    'vector',
    Object.entries(values).map(([host, value]) => ({ metric: { host }, value: [0, String(value)] })),
  )

beforeEach(() => {
  server.requests = []
  server.route.zone = 'UTC'
  answerWith('matrix', [])
})

const variablesOf = (list: object[]) => loadVariables({ templating: { list } } as Dashboard, () => [], WEEK, signal)

/** Runs a panel, and returns its data with its last request and the columns of its first table. */
async function run(panel: object, variables: object[] = [], dashboard: object = {}) {
  const data = await fetchPanel(dashboard, { type: 'table', ...panel }, await variablesOf(variables), WEEK, signal)
  const columns = Object.fromEntries(data.frames[0]?.columns.map((one) => [one.title, one.values]) ?? [])
  return { ...data, columns, sent: server.requests.at(-1) }
}

const custom = (name: string, value: string, multi = false) => ({ name, type: 'custom', query: value, multi })

test('an instant query of Loki is one table, except where each series gets a tile', async () => {
  vector({ a: 1, b: 2 })
  const panel = { datasource: LOKI, targets: [{ expr: 'sum(rate({a="b"}[1m]))', queryType: 'instant' }] }
  expect((await run(panel)).columns).toMatchObject({ host: ['a', 'b'], 'Value #A': [1, 2] })
  expect((await run({ ...panel, type: 'stat' })).frames).toHaveLength(2)
  expect((await run({ ...panel, type: 'stat', options: { reduceOptions: { calcs: ['sum'] } } })).frames).toHaveLength(1)
})

test.each([
  [{ datasource: LOKI, targets: [{ expr: 'rate({a="b"}[1d])', step: '1d' }] }, 86_400],
  [{ targets: [{ expr: 'up', step: 240 }] }, 3600],
  [{ targets: [{ expr: 'up', interval: '20m' }] }, 1200],
  [{ targets: [{ expr: 'up', interval: '1m' }] }, 3600],
  [{ targets: [{ expr: 'up' }], maxDataPoints: 2100 }, 300],
])('the step of %j over a week is %d seconds', async (panel, stepS) => {
  expect((await run(panel)).stepS).toBe(stepS)
})

test.each(['$__auto', '$__auto_interval_iv'])('the interval %s follows the range', async (value) => {
  const variable = { name: 'iv', type: 'interval', query: '1m,1h', auto: true, auto_count: 30, current: { value } }
  const { sent } = await run({ targets: [{ expr: 'increase(a[$iv])', interval: '$iv' }] }, [variable])
  expect(sent).toMatchObject({ query: 'increase(a[6h])', step: 21_600 })
})

test.each([
  [{ timeFrom: 'now/d' }, '2026-03-31T00:00Z', '2026-03-31T12:00Z'],
  [{ timeFrom: 'now/d', timeShift: '1d/d' }, '2026-03-30T00:00Z', '2026-03-30T23:59:59.999Z'],
  [{ timeShift: '1M' }, '2026-02-24T12:00Z', '2026-02-28T12:00Z'],
])('the range of a panel with %j', async (panel, start, end) => {
  expect((await run(panel)).range).toEqual({ startMs: Date.parse(start), endMs: Date.parse(end) })
})

test('a time shift that is not understood is an error', async () => {
  await expect(run({ timeShift: '1fQ' })).rejects.toThrow('1fQ')
})

test('daily points lie at midnight of the time zone', async () => {
  server.route.zone = 'Asia/Tokyo'
  await run({ targets: [{ expr: 'up', interval: '1d' }] })
  expect(server.requests).toMatchObject([
    { start: Date.parse('2026-03-25T00:00+09:00') / 1000, end: Date.parse('2026-03-31T00:00+09:00') / 1000 },
    { start: endMs / 1000, end: endMs / 1000 },
  ])
})

test('a panel names what it ignores, and what was not compared with Grafana', async () => {
  const notes = async (id: string, options = {}) => (await run({ transformations: [{ id, options }] })).notes
  expect(await notes('merge')).toEqual([])
  expect(await notes('joinByLabels')).toEqual([expect.stringMatching(/not compared.*joinByLabels/)])
  expect(await notes('reduce', { reducers: ['mode'] })).toEqual([expect.stringMatching(/ignores.*mode/)])
})

test('a matrix has each row name once', () => {
  const columns = [
    columnOf('host', 'string', ['a', 'a', 'b']),
    columnOf('disk', 'string', ['x', 'y', 'x']),
    columnOf('Value', 'number', [1, 2, 4]),
  ]
  const options = { rowField: 'host', columnField: 'disk', emptyValue: 'zero' }
  const [matrix] = groupingToMatrix([{ refId: 'A', columns }], options)
  expect(matrix?.columns.map(({ values }) => values.join())).toEqual(['a,b', '1,4', '2,0'])
})

test('a group aggregates a field that is named by its legend', () => {
  const columns = [columnOf('host', 'string', ['a', 'a']), { ...columnOf('Value', 'number', [1, 2]), legend: 'used' }]
  const fields = { host: { operation: 'groupby' }, used: { operation: 'aggregate', aggregations: ['sum'] } }
  expect(groupBy([{ refId: 'A', columns }], { fields })[0]?.columns[1]).toMatchObject({
    name: 'used (sum)',
    values: [3],
  })
})

test('a table says that its lines reached the limit', async () => {
  answerWith('streams', [{ stream: {}, values: [['1', 'a']] }])
  const lines = (more: object) => run({ datasource: LOKI, targets: [{ expr: '{a="b"}', ...more }] })
  expect(await lines({})).toMatchObject({ sent: { limit: 1000 }, notes: [] })
  expect((await lines({ maxLines: 3000, direction: 'forward' })).sent).toMatchObject({
    limit: 3000,
    direction: 'forward',
  })
  expect((await lines({ maxLines: 1 })).notes.join()).toContain('limit of 1 lines')
})

test('the options of Tempo queries and variables are used', async () => {
  const sent = async (target: object) => (await run({ datasource: TEMPO, targets: [target] })).sent
  expect((await sent({ query: '{} | rate()', metricsQueryType: 'instant' }))?.path).toMatch(/metrics\/query$/)
  const filters = [
    { tag: 'service.name', scope: 'resource', operator: '=', value: ['a', 'b'], valueType: 'string' },
    { id: 'min-duration', tag: 'duration', operator: '>', value: '1s', valueType: 'duration' },
    { tag: 'name', scope: 'span', operator: '=', value: [] },
  ]
  expect(await sent({ queryType: 'traceqlSearch', query: '{old}', filters, limit: 500 })).toMatchObject({
    q: '{(resource.service.name="a" || resource.service.name="b") && duration>1s}',
    limit: 500,
  })
  server.answer = { tagValues: [{ value: 'cart' }] }
  const values = await variablesOf([{ name: 's', type: 'query', datasource: TEMPO, query: { type: 1, label: 'a.b' } }])
  expect(values.get('s')?.options).toEqual(['cart'])
  expect(server.requests.at(-1)?.path).toMatch(/tag\/\.a\.b\/values$/)
})

test('values are escaped for the string that they stand in, and not in legends', async () => {
  answerWith('matrix', [{ metric: {}, values: [[0, '1']] }])
  const variables = [custom('one', 'C:\\t'), custom('many', 'a."b', true), custom('part', 'x="y"')]
  const target = { expr: 'up{a="$one", b=~"$many", c=~`$many`, $part}', legendFormat: '$many' }
  const { sent, columns } = await run({ targets: [target] }, variables)
  expect(sent?.query).toBe('up{a="C:\\\\t", b=~"a\\\\.\\"b", c=~`a\\."b`, x="y"}')
  expect(Object.keys(columns)).toEqual(['Time', 'a."b'])
})

test('the ends of the range are variables', async () => {
  const { sent } = await run({ targets: [{ expr: '$__to ${__to:date:seconds} ${__from:date:YYYY-MM-DD}' }] })
  expect(sent?.query).toBe(`${endMs} ${endMs / 1000} 2026-03-24`)
})

test('a panel reuses the transformed data of another one if it asks for that', async () => {
  vector({ a: 1, b: 2 })
  const transformations = [{ id: 'limit', options: { limitField: 1 } }]
  const source = { id: 1, type: 'table', targets: [{ expr: 'up', instant: true, format: 'table' }], transformations }
  const reused = (withTransforms: boolean) =>
    run({ datasource: { uid: '-- Dashboard --' }, targets: [{ panelId: 1, withTransforms }] }, [], { panels: [source] })
  expect((await reused(true)).columns.Value).toEqual([1])
  expect((await reused(false)).columns.Value).toEqual([1, 2])
})

test('variables list the series and label names of the whole range', async () => {
  server.answer = { data: [] }
  await variablesOf(['up{a="b"}', 'label_names(up)'].map((query) => ({ name: query, type: 'query', query })))
  expect(server.requests).toMatchObject([
    { path: 'prometheus/api/v1/series', 'match[]': 'up{a="b"}' },
    { path: 'prometheus/api/v1/labels', 'match[]': '{__name__=~".*up.*"}' },
  ])
})

test('native histograms are counts with a note, and buckets in a heat map', async () => {
  const buckets = [
    [0, '1', '2', '3'],
    [0, '2', '4', '4'],
  ]
  answerWith('matrix', [{ metric: {}, histograms: [[60, { count: '7', sum: '9', buckets }]] }])
  const { columns, notes } = await run({ targets: [{ expr: 'h' }] })
  expect([columns.h, notes.length]).toEqual([[7], 1])
  const panel: Panel = { type: 'heatmap', targets: [{ expr: 'h' }] }
  expect(heatmapData(panel, (await run(panel)).frames)).toEqual({ times: [60], bounds: [2, 4], counts: [[3], [4]] })
  answerWith('vector', [{ metric: {}, histogram: [60, { count: '7' }] }])
  expect((await run({ targets: [{ expr: 'h', instant: true }] })).columns.h).toEqual([7])
})

const notesOf = (document: object) => importNotes(dashboardOf(document), new Map([['table', true]]), [])

test('a library panel comes from the export, or is named as missing', () => {
  const panels = ['here', 'gone'].map((uid) => ({ title: uid, libraryPanel: { uid } }))
  expect(notesOf({ panels, __elements: { here: { uid: 'here', model: { type: 'table' } } } })).toEqual([
    '“gone”: The export does not contain this library panel. Export the dashboard for another Grafana instance.',
  ])
})

test('an import names the options that are ignored', () => {
  const panel = {
    type: 'table',
    title: 'A',
    options: { footer: { show: true } },
    targets: [
      { expr: 'up{a="${__user.login}"}', editorMode: 'code', future: 1, unset: false },
      { datasource: TEMPO, queryType: 'serviceMap' },
    ],
    transformations: [
      { id: 'organize', options: { renameByName: { a: 'b' }, orderByMode: 'auto' } },
      { id: 'calculateField', options: { window: { windowAlignment: 'centered' }, reduce: { reducer: 'mode' } } },
    ],
  }
  const list = [{ name: 'f', type: 'adhoc', filters: [{ key: 'a', operator: '>' }], baseFilters: [{ key: 'b' }] }]
  expect(notesOf({ panels: [panel], templating: { list } })).toEqual([
    '“A”: the query option future is ignored.',
    '“A”: the variable __user is ignored.',
    '“A”: the query option queryType: serviceMap is ignored.',
    '“A”: the option orderByMode: auto of the transformation organize is ignored.',
    '“A”: the option windowAlignment: centered of the transformation calculateField is ignored.',
    '“A”: the option reducer: mode of the transformation calculateField is ignored.',
    '“A”: the footer of the table is ignored.',
    'The option baseFilters of the variable f is ignored.',
    'The option operator: > of the variable f is ignored.',
  ])
})

test('values are escaped within joined queries and within the value for All', async () => {
  const all = { ...custom('all', 'x'), includeAll: true, allValue: '${host:regex}', current: { value: '$__all' } }
  const expr = 'up{a=~"$all"} * logql(rate({a=~"${host:regex}"}[1m]))'
  expect((await run({ targets: [{ expr }] }, [custom('host', 'a.b'), all])).sent?.query).toBe(
    'up{a=~"a\\\\.b"} * logql(rate({a=~"a\\\\.b"}[1m]))',
  )
})

test('reused data has the form and the notes for the panel that shows it', async () => {
  const reused = (type: string, target: object) =>
    run({ datasource: { uid: '-- Dashboard --' }, targets: [{ panelId: 1 }] }, [], {
      panels: [{ id: 1, type, datasource: LOKI, targets: [target] }],
    })
  vector({ a: 1, b: 2 })
  expect((await reused('stat', { expr: 'rate({a="b"}[1m])', queryType: 'instant' })).columns.host).toEqual(['a', 'b'])
  answerWith('streams', [{ stream: {}, values: [['1', 'a']] }])
  expect((await reused('logs', { expr: '{a="b"}', maxLines: 1 })).notes).toHaveLength(1)
})

test('options that are null count as absent', async () => {
  vector({ a: 1 })
  const targets = [{ expr: 'rate({a="b"}[1m])', queryType: 'instant' }]
  const panel = { type: 'table', datasource: LOKI, targets, options: null, transformations: null }
  const merged = { type: 'table', targets: [{ query: { a: 1 } }], transformations: [{ id: 'merge', options: null }] }
  expect(notesOf({ panels: [panel, merged] })).toEqual([])
  const stat = { ...panel, type: 'stat', options: { reduceOptions: { calcs: null } } }
  expect((await run(stat)).frames).toHaveLength(1)
})

test('a link formats and encodes the built-in variables, and passes on an automatic interval', async () => {
  const list = [{ name: 'iv', type: 'interval', query: '1m', auto: true, current: { value: '$__auto' } }]
  const values = await loadVariables({ title: 'A & B', templating: { list } }, () => [], WEEK, signal)
  const link = { url: 'https://a.test/?to=${__to:date:seconds}&name=$__dashboard', includeVars: true }
  expect(shownLink(link, { dashboards: [], values })?.url).toBe(
    `https://a.test/?to=${endMs / 1000}&name=A%20%26%20B&var-iv=%24__auto`,
  )
})

test.each([{ queryType: 'instant' }, { instant: true }])(
  '$__auto is the whole range for Loki with %j',
  async (kind) => {
    vector({ a: 1 })
    const { sent } = await run({ datasource: LOKI, targets: [{ expr: 'count_over_time({a="b"}[$__auto])', ...kind }] })
    expect(sent?.query).toBe('count_over_time({a="b"}[604800s])')
  },
)

async function histogramBars(format?: string) {
  const panel = { type: 'histogram', targets: [{ expr: 'a', instant: true, format }] }
  return histogramValues(panel as Panel, (await run(panel)).frames).map(({ name, cell }) => [name, cell])
}

test.each(['heatmap', undefined])('a histogram panel with the format %s counts observations', async (format) => {
  const buckets = (host: string, counts: number[]) =>
    ['1', '5', '+Inf'].map((le, at) => ({ metric: { host, le }, value: [0, String(counts[at])] }))
  answerWith('vector', [...buckets('a', [10, 30, 31]), ...buckets('b', [100, 100, 102])])
  expect(await histogramBars(format)).toEqual([
    ['≤ 1', 110],
    ['1 – 5', 20],
    ['> 5', 3],
  ])
  const native = [
    [3, '-1e-128', '1e-128', '7'],
    [0, '1', '2', '5'],
  ]
  answerWith('vector', [{ metric: {}, histogram: [0, { count: '12', sum: '8', buckets: native }] }])
  expect(await histogramBars(format)).toEqual([
    ['≤ 0', 7],
    ['0 – 2', 5],
  ])
})

test('the empty string that grafanalib writes for threshold steps means no thresholds', () => {
  expect(thresholdsOf({ thresholds: { steps: '' as never } })).toEqual([])
})
