// Panels are made with forms, without JSON, and the list of dashboards remembers favourites and recent ones.

import type { Locator, Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { attribute, nanoseconds, post } from '../shop/otlp.ts'
import { violations } from './axe.ts'
import { expectNoErrors, openPage, pushText, startServer } from './harness.ts'
import { button, countClicks, type } from './journey.ts'
import { panelOf, saveDashboard } from './panels.ts'

const CLICKS_MAX = 20
/** The used shares of CPU, memory and disk. */
const HOSTS = { 'db-1': [0.95, 0.85, 0.4], 'web-1': [0.25, 0.5, 0.92], 'web-2': [0.1, 0.3, 0.2] }
const QUERIES = {
  CPU: '1 - avg by (host) (rate(node_cpu_seconds_total{mode="idle"}[5m]))',
  Memory: '1 - node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes',
  Disk: 'max by (host) (1 - node_filesystem_avail_bytes / node_filesystem_size_bytes)',
}

/** A server with ten minutes of samples as node_exporter has them. They reach into the future, so that rates stay exact. */
async function startHosts(): Promise<string> {
  const { url } = await startServer()
  const startMs = Date.now() - 600_000
  const metric = (name: string, value: (used: number[], seconds: number) => number, labels: object = {}) => {
    const dataPoints = Object.entries(HOSTS).flatMap(([host, used]) =>
      Array.from({ length: 30 }, (_, at) => ({
        timeUnixNano: nanoseconds(startMs + at * 30_000),
        attributes: Object.entries({ host, ...labels }).map(([key, text]) => attribute(key, text)),
        asDouble: value(used, at * 30),
      })),
    )
    return { name, gauge: { dataPoints } }
  }
  const metrics = [
    metric('node_cpu_seconds_total', ([cpu = 0], seconds) => (1 - cpu) * (seconds + 1000), { cpu: '0', mode: 'idle' }),
    metric('node_memory_MemTotal_bytes', () => 8e9),
    metric('node_memory_MemAvailable_bytes', ([, memory = 0]) => (1 - memory) * 8e9),
    metric('node_filesystem_size_bytes', () => 1e11, { mountpoint: '/' }),
    metric('node_filesystem_avail_bytes', ([, , disk = 0]) => (1 - disk) * 1e11, { mountpoint: '/' }),
  ]
  await post(`${url}/v1/metrics`, { resourceMetrics: [{ resource: { attributes: [] }, scopeMetrics: [{ metrics }] }] })
  return url
}

const rowsOf = async (table: Locator) =>
  (await table.getByRole('row').allInnerTexts()).map((row) => row.replace(/\s+/g, ' ').trim())

/** The hue of the background of each cell of a table. */
const huesOf = (table: Locator) =>
  table.locator('tbody td').evaluateAll((cells) =>
    cells.map((cell) => {
      const canvas = new OffscreenCanvas(1, 1).getContext('2d') as OffscreenCanvasRenderingContext2D
      for (const part of [cell, ...cell.children]) {
        canvas.fillStyle = getComputedStyle(part).backgroundColor
        canvas.fillRect(0, 0, 1, 1)
      }
      const [red = 0, green = 0, blue = 0, alpha] = canvas.getImageData(0, 0, 1, 1).data
      if (alpha === 0) return 'none'
      return green > red ? 'green' : green - blue > 0.2 * (red - blue) ? 'orange' : 'red'
    }),
  )

async function editPanel(page: Page, title: string): Promise<Locator> {
  for (const name of [`More: ${title}`, 'Edit']) await button(panelOf(page, title), name).click()
  return page.getByRole('dialog', { name: 'Panel' })
}

async function savedPanel(page: Page, url: string, name = 'd'): Promise<unknown> {
  for (const title of ['Apply', 'Save']) await button(page, title).click()
  await page.getByText('Saved.').waitFor()
  const stored = await fetch(`${url}/trefoil/api/v1/documents/dashboard/${name}`)
  return ((await stored.json()) as { panels: unknown[] }).panels[0]
}

test('a table of hosts with CPU, memory and disk, coloured by thresholds, takes at most twenty clicks', async () => {
  const url = await startHosts()
  const page = await openPage(`${url}/ui/dashboards`)
  const clicks = await countClicks(page)
  for (const name of ['New dashboard', 'Add', 'Panel']) await button(page, name).click()
  const dialog = page.getByRole('dialog', { name: 'Panel' })
  await type(dialog.getByLabel('Title', { exact: true }), 'Hosts')
  for (const [at, query] of Object.values(QUERIES).entries()) {
    // A new query has the focus.
    if (at > 0) await button(dialog, 'Add query').click()
    await dialog.locator('[data-editor=ready]').nth(at).waitFor()
    if (at === 0) await dialog.getByRole('textbox', { name: 'Query A' }).click()
    await page.keyboard.insertText(query)
  }
  await dialog.getByRole('heading', { name: 'Suggested for 9 series' }).waitFor()
  await button(dialog, 'One row for each label, one column for each query').click()
  for (const [at, title] of Object.keys(QUERIES).entries())
    await type(dialog.getByLabel(`Title of Value #${'ABC'[at]}`), title)
  for (const name of ['Values', 'Unit: Number']) await button(dialog, name).click()
  await dialog.getByRole('button', { name: /^Percent \(0 to 1\)/ }).click()
  await button(dialog, 'Background').click()
  const uid = new URL(page.url()).searchParams.get('dashboard') ?? ''
  expect(uid).toMatch(/^[a-z\d]+$/)
  await savedPanel(page, url, uid)
  expect(await clicks()).toBeLessThanOrEqual(CLICKS_MAX)

  await page.reload()
  const table = panelOf(page, 'Hosts')
  await expect
    .poll(async () => (await rowsOf(table)).map((row) => row.replaceAll(/\.0+%/g, '%')))
    .toEqual(['host CPU Memory Disk', 'db-1 95% 85% 40%', 'web-1 25% 50% 92%', 'web-2 10% 30% 20%'])
  expect((await huesOf(table)).join(' ')).toBe('none red orange green none green green red none green green green')
  expectNoErrors(page)
})

test('columns that are built after the choice of the table get the groups, titles and units of their queries', async () => {
  const page = await openPage(await saveDashboard(await startHosts(), []))
  await button(page, 'Add to favourites').click()
  await button(page, 'Remove from favourites').waitFor()
  await button(page, 'Add a panel').click()
  const dialog = page.getByRole('dialog', { name: 'Panel' })
  await dialog.getByLabel('Title', { exact: true }).fill('Hosts')
  await button(dialog, 'One row for each label, one column for each query').click()
  await dialog.locator('[data-editor=ready]').waitFor()
  await dialog.getByRole('textbox', { name: 'Query A' }).fill('count by (host) (node_cpu_seconds_total)')
  for (const name of ['Add query', 'Choose a metric']) await button(dialog, name).click()
  await dialog.getByRole('button', { name: /^node_memory_MemTotal_bytes/ }).click()
  const table = dialog.getByRole('region', { name: 'Hosts' })
  await expect
    .poll(async () => (await rowsOf(table)).slice(0, 2))
    .toEqual(['host Number of node cpu series Total node memory MemTotal', 'db-1 1 7.45 GiB'])
  await dialog.getByRole('textbox', { name: 'Query B' }).fill('sum(node_memory_MemTotal_bytes)')
  await dialog.getByText('Query B is not grouped by host').waitFor()
  for (const name of ['Apply', 'Save']) await button(page, name).click()
  await page.getByText('Saved.').waitFor()
  await (await editPanel(page, 'Hosts')).waitFor()
  expectNoErrors(page)
})

test('forms offer the fields of their step, keep unknown keys, and are accessible', async () => {
  const url = await startHosts()
  const override = { matcher: { id: 'byName', options: 'Value' }, properties: [{ id: 'custom.width', value: 90 }] }
  const address = await saveDashboard(url, [
    {
      type: 'table',
      title: 'Memory',
      pluginVersion: '12.0.0',
      targets: [{ refId: 'A', expr: QUERIES.Memory, instant: true, format: 'table' }],
      transformations: [{ id: 'organize', options: { renameByName: { host: 'Host' }, future: 1 } }],
      fieldConfig: { defaults: { decimals: 2 }, overrides: [override] },
    },
  ])
  const page = await openPage(`${address}&edit=1`, { bypassCSP: true })
  const dialog = await editPanel(page, 'Memory')
  const check = async () => {
    for (const colorScheme of ['dark', 'light'] as const) {
      await page.emulateMedia({ colorScheme })
      await page.evaluate(() => new Promise(requestAnimationFrame))
      await expect.poll(() => dialog.locator('[aria-busy=true]').count()).toBe(0)
      // A panel is dimmed while its query runs again, which can begin at any moment after an edit.
      await expect.poll(() => violations(page)).toEqual([])
    }
  }
  await dialog.getByRole('heading', { name: 'Suggested for a table' }).waitFor()
  await check()

  await dialog.getByRole('button', { name: /^Transformations/ }).click()
  await dialog.getByLabel('Show Time').uncheck()
  await button(dialog, 'Add a transformation').click()
  await dialog.getByRole('button', { name: /^Sort/ }).click()
  const sort = dialog.getByRole('group', { name: 'Sort', exact: true })
  expect(await sort.getByRole('option').allTextContents()).toEqual(['Choose…', 'Host', 'Value'])
  await sort.getByLabel('Field').selectOption('Value')
  await check()
  await button(dialog, 'JSON').press('Enter')
  const json = dialog.getByLabel('JSON of the panel')
  await json.waitFor()
  for (const name of ['Columns', 'Move Value up', 'Format Value', 'Add a mapping'])
    await button(dialog, name).press('Enter')
  const mapping = dialog.getByRole('group', { name: 'mapping 1' })
  await mapping.getByLabel('Value', { exact: true }).fill('0.5')
  await mapping.getByLabel('Show as').fill('half')
  await expect
    .poll(() => rowsOf(dialog.getByRole('region', { name: 'Memory' })))
    .toEqual(['Value Host', '0.30 web-2', 'half web-1', '0.85 db-1'])
  await check()

  const valid = await json.inputValue()
  await json.fill('{"type": "table", "targets": 5}')
  await json.blur()
  await button(dialog, 'Apply').click()
  await dialog.getByText('“targets” must be a list of objects.').waitFor()
  await json.fill(valid)
  await json.blur()
  expect(await savedPanel(page, url)).toMatchObject({
    pluginVersion: '12.0.0',
    transformations: [{ options: { future: 1, excludeByName: { Time: true } } }, { id: 'sortBy' }, { id: 'organize' }],
    fieldConfig: { overrides: [{ properties: [...override.properties, { id: 'mappings' }] }] },
  })
  expectNoErrors(page)
})

test('a count of log lines is added as bars, and its dashboard becomes a recent one and a favourite', async () => {
  const { url } = await startServer()
  await pushText(url, { service_name: 'shop' }, [[Date.now() - 60_000, 'paid']])
  await saveDashboard(url, [])
  const query = 'sum(count_over_time({service_name="shop"} [$__interval]))'
  const page = await openPage(`${url}/ui/logs?q=${encodeURIComponent(query)}`, { bypassCSP: true })
  for (const name of ['Add to dashboard', 'Test']) await button(page, name).click()
  await page.getByRole('link', { name: 'Added. Open the dashboard' }).click()
  expect(await (await fetch(`${url}/trefoil/api/v1/documents/dashboard/d`)).json()).toMatchObject({
    panels: [{ fieldConfig: { defaults: { custom: { drawStyle: 'bars' } } } }],
  })

  await page.getByRole('link', { name: 'All dashboards' }).click()
  await button(page, 'Add Test to favourites').click()
  await page.reload()
  for (const name of ['Favourites', 'Recent']) await panelOf(page, name).getByRole('link', { name: 'Test' }).waitFor()
  expect(await violations(page)).toEqual([])
  await page.getByLabel('Find a dashboard').fill('nothing')
  await page.getByText('No dashboard matches the search.').waitFor()

  const [headers, body] = [{ 'X-Scope-OrgID': 'other' }, JSON.stringify({ title: 'Test', panels: [] })]
  await fetch(`${url}/trefoil/api/v1/documents/dashboard/d`, { method: 'PUT', headers, body })
  await page.goto(`${url}/ui/dashboards?tenant=other`)
  await button(page, 'Add Test to favourites').waitFor()
  expect(await panelOf(page, 'Favourites').count()).toBe(0)
  expectNoErrors(page)
})
