// The query builder: the server agrees with what it writes, and it works in pages, panels and rules.

import type { Locator, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { attribute, nanoseconds, post, pushSystemSamples, pushSystemSpans } from '../shop/otlp.ts'
import { ratioOf, writeFormula } from '../src/language/builder/formula.ts'
import { emptyModel, type Filter, type Operator, type QueryModel } from '../src/language/builder/model.ts'
import { writeQuery } from '../src/language/builder/text.ts'
import { attributeField } from '../src/language/builder/traceql.ts'
import { violations } from './axe.ts'
import { expectNoErrors, openPage, pushText, thisMinute } from './harness.ts'
import { launchServer, type TestServer } from './server.ts'

const HOSTILE = ['say "hi"', 'C:\\dir', 'two\nlines', 'a.b|c*', 'axb', '`$5` "ö" 日😀']
const SPAN_KEY = 'größe "x" (y)'
const SERVICES = Array.from({ length: 70 }, (_, at) => `svc-${String(at).padStart(2, '0')}`)
const END_MS = thisMinute()

let server: TestServer

/** The value at position n has n + 1 log lines and spans, and a gauge of n + 1. */
async function pushHostile(url: string): Promise<void> {
  const rows = HOSTILE.flatMap((value, at) => Array.from({ length: at + 1 }, () => ({ value, size: at + 1 })))
  const ms = END_MS - 30_000
  const resource = { 'service.name': 'hostile' }
  for (const [at, { value, size }] of rows.entries())
    await pushText(url, { service_name: 'hostile', tag: value }, [
      [ms + at, JSON.stringify({ größe: size, size, value }), { meta: value }],
    ])
  await pushText(url, { service_name: 'hostile' }, [[ms, `no JSON: ${HOSTILE.join(' ')}`]])
  const spans = rows.map(({ value, size }, at) => ({
    ...{ traceId: String(at + 1).padStart(32, '0'), id: '1'.repeat(16), parentId: '', resource, name: 'work', kind: 2 },
    ...{ startMs: ms, endMs: ms + size * 1000, error: '', attributes: { [SPAN_KEY]: value, size } },
  }))
  await pushSystemSpans(url, spans)
  const gauge = { ms, resource, name: 'level', kind: 'gauge' as const }
  await pushSystemSamples(
    url,
    HOSTILE.map((tag, at) => ({ ...gauge, attributes: { tag }, value: at + 1 })),
  )
}

/** Each minute has 60 observations of 3 s. */
async function pushHistograms(url: string): Promise<void> {
  const points = (fields: (count: number) => object) =>
    Array.from({ length: 10 }, (_, at) => {
      const count = 60 * (at + 1)
      return { timeUnixNano: nanoseconds(END_MS - (9 - at) * 60_000), count, sum: 3 * count, ...fields(count) }
    })
  const classic = points((count) => ({ explicitBounds: [2, 4], bucketCounts: [0, count, 0] }))
  const native = points((count) => ({ scale: 0, positive: { offset: 1, bucketCounts: [count] } }))
  const metrics = [
    { name: 'classic', histogram: { aggregationTemporality: 2, dataPoints: classic } },
    { name: 'native', exponentialHistogram: { aggregationTemporality: 2, dataPoints: native } },
  ]
  const resource = { attributes: [attribute('service.name', 'hostile')] }
  await post(`${url}/v1/metrics`, { resourceMetrics: [{ resource, scopeMetrics: [{ metrics }] }] })
}

/** Each service has one log line, span and series. */
async function pushServices(url: string): Promise<void> {
  const ms = END_MS - 30_000
  const streams = SERVICES.map((name) => ({
    stream: { service_name: name },
    values: [[nanoseconds(ms), `from ${name}`]],
  }))
  await post(`${url}/loki/api/v1/push`, { streams })
  const rows = SERVICES.map((name) => ({ resource: { 'service.name': name }, name: 'ready', attributes: {} }))
  const span = { id: '1'.repeat(16), parentId: '', kind: 1, startMs: ms, endMs: ms + 1, error: '' }
  await pushSystemSpans(
    url,
    rows.map((row, at) => ({ ...row, ...span, traceId: String(at + 100).padStart(32, '0') })),
  )
  await pushSystemSamples(
    url,
    rows.map((row) => ({ ...row, ms, kind: 'gauge', value: 1 })),
  )
}

beforeAll(async () => {
  server = await launchServer()
  await Promise.all([pushHostile, pushHistograms, pushServices].map((push) => push(server.url)))
}, 120_000)
afterAll(() => server.stop())

/** The values of the series of a model at the end, in ascending order. */
async function valuesOf(model: QueryModel, query = writeQuery(model)): Promise<number[]> {
  const time = String(END_MS / 1000)
  const path = {
    promql: `prometheus/api/v1/query?${new URLSearchParams({ query, time })}`,
    logql: `loki/api/v1/query?${new URLSearchParams({ query, time })}`,
    traceql: `tempo/api/metrics/query?${new URLSearchParams({ q: query, start: String(END_MS / 1000 - 300), end: time })}`,
  }
  const response = await fetch(`${server.url}/${path[model.language]}`)
  const text = await response.text()
  expect(response.status, `${query}: ${text}`).toBe(200)
  const { data, series } = JSON.parse(text) as {
    data?: { result: { value: [number, string] }[] }
    series?: { value: number }[]
  }
  const values = series?.map(({ value }) => value) ?? data?.result.map(({ value }) => Number(value[1])) ?? []
  return values.map((value) => Number(value.toFixed(3))).sort((a, b) => a - b)
}

test('the server gives the right numbers for the queries that the builder writes', async () => {
  const filter = (name: string, operator: Operator, values: string[], origin: Filter['origin'] = 'label') => ({
    name,
    operator,
    values,
    origin,
  })
  const logs: QueryModel = { ...emptyModel('logql'), aggregation: 'count', window: '5m' }
  const metrics: QueryModel = { ...emptyModel('promql'), metric: 'level', aggregation: 'sum', window: '5m' }
  const spans: QueryModel = { ...emptyModel('traceql'), aggregation: 'count' }
  const spanField = attributeField('span', SPAN_KEY)
  const cases: [QueryModel, number[]][] = []
  for (const positions of [[0], [1], [2], [3], [5], [0, 1, 2], [3, 5]]) {
    const values = positions.map((at) => HOSTILE[at] ?? '')
    const sum = [positions.reduce((total, at) => total + at + 1, 0)]
    cases.push(
      [{ ...logs, filters: [filter('tag', '=', values)] }, sum],
      [{ ...logs, filters: [filter('meta', '=', values, 'metadata')] }, sum],
      [{ ...logs, parser: 'json', filters: [filter('value', '=', values, 'line')] }, sum],
      [{ ...metrics, filters: [filter('tag', '=', values)] }, sum],
      [
        {
          ...spans,
          filters: [
            filter(
              spanField,
              '=',
              values.map((value) => JSON.stringify(value)),
            ),
          ],
        },
        sum,
      ],
    )
  }
  const sizes = { ...logs, parser: 'json', measured: 'size' }
  const served = { ...spans, filters: [filter('kind', '=', ['server'])] }
  cases.push(
    [{ ...logs, filters: [filter('service_name', '!=', SERVICES)], groupBy: ['tag'] }, [1, 1, 2, 3, 4, 5, 6]],
    [{ ...logs, filters: [filter('', '=', ['two\nlines'], 'text')] }, [1]],
    [{ ...logs, parser: 'json', filters: [filter('size', '>', ['4'], 'line')], aggregation: 'rate' }, [0.037]],
    [{ ...sizes, aggregation: 'sum' }, [91]],
    [{ ...sizes, aggregation: 'avg' }, [4.333]],
    [{ ...sizes, aggregation: 'p50' }, [5]],
    [{ ...sizes, aggregation: 'max', groupBy: ['meta'] }, [1, 2, 3, 4, 5, 6]],
    [{ ...metrics, aggregation: 'count', filters: [filter('tag', '!=', HOSTILE.slice(2))], groupBy: ['a.b'] }, [2]],
    [{ ...metrics, metric: 'no such "metric"', filters: [filter('größe.x', '=', ['y'])] }, []],
    [{ ...metrics, metric: 'classic_bucket', aggregation: 'p95' }, [3.9]],
    [{ ...metrics, metric: 'classic_sum', aggregation: 'mean' }, [3]],
    [{ ...metrics, metric: 'classic_count', aggregation: 'rate' }, [1]],
    [{ ...metrics, metric: 'native', aggregation: 'p50' }, [2.828]],
    [{ ...metrics, metric: 'native', aggregation: 'mean' }, [3]],
    [{ ...metrics, metric: 'native', aggregation: 'observationRate' }, [1]],
    [{ ...served, groupBy: [spanField] }, [1, 2, 3, 4, 5, 6]],
    [{ ...served, aggregation: 'rate' }, [0.07]],
    [{ ...served, aggregation: 'p50', measured: 'duration' }, [5]],
    [{ ...served, aggregation: 'sum', measured: 'span.size' }, [91]],
    [{ ...spans, filters: [filter('span.size', '!=', ['1', '6']), filter('duration', '>', ['2s'])] }, [12]],
  )
  for (const [model, expected] of cases) expect(await valuesOf(model), writeQuery(model)).toEqual(expected)
})

const queryOf = (page: Page) => () => new URL(page.url()).searchParams.get('q')
const press = (within: Page | Locator, name: string | RegExp) =>
  within.getByRole('button', { name, exact: true }).click()

test('any value of a field can be found, and a second one added', async () => {
  const page = await openPage(`${server.url}/ui/logs`, { bypassCSP: true })
  const fields = page.getByRole('complementary', { name: 'Fields' })
  const keepTwo = async (field: string) => {
    await fields.getByText('Only the 10 most frequent are shown.').waitFor()
    await fields.getByLabel(`Find a value of ${field}`).fill('VC-6')
    await press(fields, /^Keep only svc-68/)
    await press(fields, /^Also keep svc-69/)
  }
  await keepTwo('service_name')
  await expect.poll(() => page.locator('footer [role=status]').innerText()).toBe('2 lines')
  await press(fields, /^Stop keeping svc-68/)
  await expect.poll(queryOf(page)).toBe('{service_name="svc-69"}')

  await page.goto(`${server.url}/ui/traces`)
  await keepTwo('resource.service.name')
  await page.getByText('2 traces').waitFor()
  await page.getByLabel('Show', { exact: true }).selectOption('Number of spans')
  await page.getByRole('heading', { name: 'Number of spans of svc-68 and svc-69' }).waitFor()
  await page.locator('canvas').waitFor()

  await page.goto(`${server.url}/ui/metrics?q=sum(ready)`)
  const builder = page.getByRole('group', { name: 'Builder A' })
  await press(builder, 'Add a filter')
  await press(builder, 'job')
  await builder.getByText('Only 50 are shown.').waitFor()
  await builder.getByLabel('Find a value').fill('VC-6')
  await press(builder, 'svc-68')
  await press(builder, 'svc-69')
  await expect.poll(queryOf(page)).toBe('sum(ready{job=~"svc-68|svc-69"})')
  expect(await violations(page)).toEqual([])
  expectNoErrors(page)
})

test('a panel is built with a variable, Escape asks, and a query that the builder cannot show stays', async () => {
  const address = `${server.url}/trefoil/api/v1/documents/dashboard/built`
  const list = [
    { name: 'service', type: 'custom', query: 'svc-01,svc-02', multi: true, current: { value: ['svc-01', 'svc-02'] } },
  ]
  await fetch(address, { method: 'PUT', body: JSON.stringify({ title: 'Built', panels: [], templating: { list } }) })
  const page = await openPage(`${server.url}/ui/dashboards?dashboard=built&edit=1`)
  const dialog = page.getByRole('dialog', { name: 'Panel' })
  const open = async () => {
    await press(page, 'Add')
    await press(page, 'Panel')
  }
  await open()
  await dialog.getByRole('button', { name: 'Choose a metric' }).waitFor()
  await page.keyboard.press('Escape')
  await dialog.waitFor({ state: 'detached' })

  await open()
  await dialog.getByLabel('Signal').selectOption('Logs')
  await press(dialog, 'Add a filter')
  await press(dialog, /^service_name/)
  await press(dialog, /^\$service/)
  await dialog.getByText('from svc-02').waitFor()
  const asked = page.waitForEvent('dialog').then((question) => question.dismiss())
  await page.keyboard.press('Escape')
  await asked
  await press(dialog, 'Add query')
  const foreign = '{service_name="svc-03"}  | line_format "{{.a}}" # kept'
  await dialog.getByRole('textbox', { name: 'Query B' }).fill(foreign)
  await dialog.getByRole('group', { name: 'Builder B' }).getByText('cannot show this query').waitFor()
  await press(dialog, 'Apply')
  await press(page, 'Save')
  await page.getByRole('button', { name: 'Edit', exact: true }).waitFor()
  const targets = [{ expr: '{service_name=~"$service"}' }, { expr: foreign }]
  expect(await (await fetch(address)).json()).toMatchObject({
    panels: [{ title: 'Logs of $service', type: 'logs', targets }],
  })
  expectNoErrors(page)
})

test('a rule gets a name from its query, and keeps its comparison when the builder changes the query', async () => {
  const page = await openPage(`${server.url}/ui/metrics?q=sum(ready)`)
  await page.getByRole('link', { name: 'Alert when…' }).click()
  const dialog = page.getByRole('dialog', { name: 'New rule' })
  await dialog.getByLabel('Comparison').selectOption('<')
  await dialog.getByLabel('Threshold').fill('2')
  await dialog.getByLabel('Signal').selectOption('Logs')
  await press(dialog, 'Add a filter')
  await press(dialog, /^service_name/)
  await press(dialog, /^hostile/)
  await press(dialog, 'Close')
  await press(dialog, 'Save')
  await dialog.waitFor({ state: 'detached' })
  const stored = await (await fetch(`${server.url}/loki/api/v1/rules`)).text()
  expect(stored).toContain('(sum(count_over_time({service_name="hostile"} [5m])) or on () vector(0)) < 2')
  expect(stored).toContain('NumberOfLogsOfHostile')
  expect(stored).toContain('Number of logs of hostile')
  expectNoErrors(page)
})

test('formulas give the right numbers, and a count without events is zero in them', async () => {
  const only = (name: string, value: string): Filter => ({ name, origin: 'label', operator: '=', values: [value] })
  const counted = { aggregation: 'count' as const, window: '5m' }
  const logs = (tag: string) => ({
    ...emptyModel('logql'),
    ...counted,
    filters: [only('service_name', 'hostile'), only('tag', tag)],
  })
  const spans = {
    ...emptyModel('traceql'),
    ...counted,
    filters: [only('resource.service.name', '"hostile"'), only('span.size', '5')],
  }
  const series = (tag: string) => ({
    ...emptyModel('promql'),
    ...counted,
    metric: 'level',
    filters: [only('tag', tag)],
  })
  const cases: [QueryModel, string, number][] = [
    [logs('axb'), 'A / B', 0.227],
    [logs('none'), 'A / B', 0],
    [{ ...logs('none'), groupBy: ['service_name'] }, 'B - A', 22],
    [spans, '100 * (1 - A / B)', 76.19],
    [{ ...spans, filters: spans.filters.with(1, only('span.size', '9')) }, 'B - A', 21],
    [series('axb'), 'A / (A + B)', 0.143],
    [series('none'), 'A + B', 6],
  ]
  for (const [model, arithmetic, value] of cases) {
    const query = writeFormula({ ...ratioOf(model), arithmetic })
    expect.soft(await valuesOf(model, query), query).toEqual([value])
  }
})
