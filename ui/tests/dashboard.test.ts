import { expect, test } from 'vitest'
import { expectNoErrors, openPage, openShop, savedText, startServer } from './harness.ts'

const rate = (by: string) =>
  `sum by (${by}) (rate(http_server_request_duration_seconds_count{job=~"$service"}[$__rate_interval]))`
const DASHBOARD = {
  __inputs: [{ name: 'DS_PROMETHEUS', label: 'Prometheus', type: 'datasource', pluginId: 'prometheus' }],
  title: 'Shop <b>overview</b>',
  schemaVersion: 39,
  custom: { kept: ['as', 'it', 'is'] },
  templating: {
    list: [
      {
        name: 'service',
        type: 'query',
        datasource: '${DS_PROMETHEUS}',
        query: { query: 'label_values(http_server_request_duration_seconds_count, job)', refId: 'x' },
        multi: true,
        includeAll: true,
        current: { text: 'All', value: '$__all' },
      },
    ],
  },
  panels: [
    {
      id: 1,
      type: 'timeseries',
      title: 'Requests',
      gridPos: { x: 0, y: 0, w: 12, h: 7 },
      datasource: '${DS_PROMETHEUS}',
      targets: [{ refId: 'A', expr: rate('job'), legendFormat: '{{job}}' }],
      fieldConfig: { defaults: { unit: 'reqps' }, overrides: [] },
    },
    {
      id: 2,
      type: 'stat',
      title: 'Failed',
      gridPos: { x: 12, y: 0, w: 6, h: 7 },
      targets: [
        { refId: 'A', expr: 'sum(http_server_request_duration_seconds_count{http_response_status_code=~"5.."})' },
      ],
      fieldConfig: {
        defaults: {
          thresholds: {
            steps: [
              { color: 'green', value: null },
              { color: 'red', value: 1 },
            ],
          },
        },
      },
    },
    {
      id: 3,
      type: 'geomap',
      title: 'World',
      gridPos: { x: 18, y: 0, w: 6, h: 7 },
      targets: [{ refId: 'A', expr: 'up' }],
    },
    {
      id: 4,
      type: 'row',
      title: 'Service $service',
      gridPos: { x: 0, y: 7, w: 24, h: 1 },
      repeat: 'service',
      collapsed: false,
      panels: [],
    },
    {
      id: 5,
      type: 'table',
      title: 'Routes',
      gridPos: { x: 0, y: 8, w: 12, h: 6 },
      targets: [{ refId: 'A', expr: rate('http_route'), format: 'table', instant: true }],
      transformations: [
        { id: 'organize', options: { excludeByName: { Time: true }, renameByName: { http_route: 'Route' } } },
      ],
    },
  ],
}

test('a dashboard of Grafana is imported, used, edited and given back', async () => {
  const { url, startMs, endMs } = openShop()
  const page = await openPage(`${url}/ui/dashboards?from=${startMs}&to=${endMs}`)
  await page.getByRole('button', { name: 'Import from Grafana' }).click()
  await page.getByPlaceholder('or paste the JSON').fill(JSON.stringify(DASHBOARD))
  await page.getByRole('button', { name: 'Import', exact: true }).click()
  await page.getByText('“World”: the panel type geomap is not supported').waitFor()
  await page.getByRole('link', { name: DASHBOARD.title }).first().click()
  const panel = (name: string) => page.getByRole('region', { name })
  await panel('Requests').getByRole('row', { name: 'gateway' }).waitFor()
  await panel('Failed').locator('strong').waitFor()
  expect(await panel('World').getByRole('link', { name: 'Explore' }).getAttribute('href')).toContain('q=up')
  await expect.poll(() => page.getByRole('button', { name: /^Service /, expanded: true }).count()).toBe(3)
  await panel('Routes').first().getByRole('columnheader', { name: 'Route' }).waitFor()

  await page.getByRole('button', { name: 'all', exact: true }).click()
  await page.locator('.toolbar').getByRole('button', { name: 'shop/checkout', exact: true }).click()
  await expect
    .poll(() => page.getByRole('button', { name: /^Service /, expanded: true }).allInnerTexts())
    .toEqual(['Service shop/checkout'])

  await page.getByRole('button', { name: 'Edit', exact: true }).click()
  await panel('Failed').hover()
  await panel('Failed').getByRole('button', { name: 'More: Failed' }).click()
  await page.getByRole('button', { name: 'Edit', exact: true }).click()
  await page.getByRole('dialog', { name: 'Panel' }).getByLabel('Title').fill('Refused')
  await page.getByRole('button', { name: 'Apply' }).click()
  await page.getByRole('button', { name: 'Save', exact: true }).click()
  await page.getByRole('button', { name: 'Edit', exact: true }).waitFor()
  await page.getByRole('button', { name: 'More actions' }).click()
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    page.getByRole('button', { name: /Download as JSON/ }).click(),
  ])
  const expected = structuredClone(DASHBOARD)
  if (expected.panels[1]) expected.panels[1].title = 'Refused'
  expect(JSON.parse(await savedText(download))).toEqual({ ...expected, uid: expect.any(String) })
  expectNoErrors(page)
})

test('a server without dashboards offers a first dashboard and the import', async () => {
  const page = await openPage(`${(await startServer()).url}/ui/dashboards`)
  await page.getByRole('button', { name: 'Create the dashboard “Services”' }).waitFor()
  await page.getByRole('button', { name: 'Import from Grafana' }).click()
  await page.getByPlaceholder('or paste the JSON').fill(JSON.stringify(DASHBOARD))
  await page.getByRole('button', { name: 'Import', exact: true }).click()
  await page.getByRole('link', { name: DASHBOARD.title }).first().waitFor()
  expectNoErrors(page)
})

test('variables may refer to later ones, and only silent panels ask for a hint', async () => {
  const server = await startServer()
  const stat = (title: string, expr: string) => ({
    type: 'stat',
    title,
    targets: [{ expr }],
    gridPos: { x: 0, y: 0, w: 12, h: 5 },
  })
  const body = JSON.stringify({
    title: 'Hints',
    __inputs: [{ name: 'VAR_N', type: 'constant', value: '4' }],
    templating: {
      list: [
        { name: 'a', type: 'custom', query: '${b}2' },
        { name: 'b', type: 'constant', query: '${VAR_N}' },
      ],
    },
    panels: [
      stat('', 'vector($a)'),
      stat('Gone', 'renamed_total'),
      { type: 'text', options: { content: '[Sister](/d/hints/x?var-a=$a)' }, gridPos: { x: 12, y: 0, w: 12, h: 5 } },
    ],
  })
  await fetch(`${server.url}/trefoil/api/v1/documents/dashboard/hints`, { method: 'PUT', body })
  const page = await openPage('about:blank')
  const asked: unknown[] = []
  await page.route('**/blind_selectors?*', (route) => {
    asked.push(new URL(route.request().url()).searchParams.get('query'))
    return route.fulfill({ json: { blind: [{ summary: 'Nothing since <b>cart</b> 1.9.0' }] } })
  })
  await page.goto(`${server.url}/ui/dashboards?dashboard=hints&from=${Date.now() - 600_000}&to=${Date.now()}`)
  await page.getByText('Nothing since <b>cart</b> 1.9.0').waitFor()
  await expect.poll(async () => (await page.getByRole('region', { name: 'stat' }).innerText()).trim()).toBe('42')
  expect(asked).toEqual(['renamed_total'])
  expect(await page.getByRole('link', { name: 'Sister' }).getAttribute('href')).toContain('dashboard=hints')
  expectNoErrors(page)
})

test('the minimum step of a query widens $__rate_interval', async () => {
  const server = await startServer()
  const targets = [{ expr: 'rate(a[$__rate_interval])', interval: '30s' }]
  const panel = { type: 'timeseries', title: 'Rate', targets, gridPos: { x: 0, y: 0, w: 12, h: 5 } }
  const body = JSON.stringify({ title: 'Rare samples', panels: [panel] })
  await fetch(`${server.url}/trefoil/api/v1/documents/dashboard/rare`, { method: 'PUT', body })
  const page = await openPage('about:blank')
  const answer = page.waitForResponse(/query_range/).then((response) => response.text())
  await page.goto(`${server.url}/ui/dashboards?dashboard=rare&from=${Date.now() - 600_000}&to=${Date.now()}`)
  expect(await answer).toContain('rate(a[120s])')
  expectNoErrors(page)
})
