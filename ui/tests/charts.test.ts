// Charts and lines are right without settings: with any sample interval, with gaps, with large ids, and at any age.

import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { attribute, nanoseconds, post } from '../shop/otlp.ts'
import { expectNoErrors, openPage, pushText, rangeBefore, startServer, thisMinute } from './harness.ts'

const DAY_MS = 86_400_000

/** Pushes an hour of a counter that rises by one each second. */
async function pushCounter(
  url: string,
  job: string,
  intervalS: number,
  endMs: number,
  name = 'work_total',
): Promise<void> {
  const dataPoints = Array.from({ length: 3600 / intervalS }, (_, at) => ({
    timeUnixNano: nanoseconds(endMs - 3_600_000 + (at * intervalS + 7) * 1000),
    asDouble: 10_000 + at * intervalS,
  }))
  const metrics = [{ name, sum: { aggregationTemporality: 2, isMonotonic: true, dataPoints } }]
  const resource = { attributes: [attribute('service.name', job)] }
  await post(`${url}/otlp/v1/metrics`, { resourceMetrics: [{ resource, scopeMetrics: [{ metrics }] }] })
}

const panelText = async (page: Page, name: string) =>
  (await page.getByRole('region', { name, exact: true }).innerText()).replace(name, '').trim()

test('rates are right with samples at 15 s, at 60 s, and with both', async () => {
  const { url } = await startServer()
  const endMs = thisMinute() - (thisMinute() % 120_000)
  await pushCounter(url, 'fast', 15, endMs)
  await pushCounter(url, 'slow', 60, endMs)
  await pushCounter(url, 'rare', 180, endMs)
  const rate = (jobs: string) => `sum(rate(work_total{job=~"${jobs}"}[$__rate_interval]))`
  const cases = [
    ['Fast', rate('fast'), 'min', '1'],
    ['Slow', rate('slow'), 'min', '1'],
    ['Mixed', rate('fast|slow'), 'min', '2'],
    ['Points', rate('slow'), 'count', '81'],
    // Eleven windows of two minutes that do not overlap.
    ['Total', 'sum(increase(work_total{job="slow"}[$__interval]))', 'sum', '1320'],
  ] as const
  const panels = cases.map(([title, expr, calculation], at) => ({
    type: 'stat',
    title,
    targets: [{ expr }],
    options: { reduceOptions: { calcs: [calculation] }, graphMode: 'none' },
    gridPos: { x: 4 * at, y: 0, w: 4, h: 5 },
  }))
  const body = JSON.stringify({ title: 'Rates', panels })
  await fetch(`${url}/trefoil/api/v1/documents/dashboard/rates`, { method: 'PUT', body })
  const range = rangeBefore(endMs, 20)
  const page = await openPage('about:blank')
  const asked: string[] = []
  page.on('request', (request) => asked.push(request.url()))
  await page.goto(`${url}/ui/dashboards?dashboard=rates&${range}`)
  for (const [title, , , expected] of cases) await expect.poll(() => panelText(page, title)).toBe(expected)
  expect(asked.filter((address) => address.includes('work_total')).length).toBe(cases.length)

  await page.goto(`${url}/ui/metrics?${range}`)
  await page.getByRole('img', { name: 'work_total over time' }).click()
  await page.getByRole('row', { name: / 3 3 3 3 / }).waitFor()
  await page.getByRole('link', { name: 'Alert when…' }).click()
  const dialog = page.getByRole('dialog', { name: 'New rule' })
  await dialog.getByLabel('Threshold').fill('5')
  await dialog.getByLabel('Name', { exact: true }).fill('Busy')
  await dialog.getByRole('button', { name: 'Save' }).click()
  await dialog.waitFor({ state: 'detached' })
  expect(await (await fetch(`${url}/trefoil/api/v1/rules`)).text()).toContain('sum(rate(work_total[720s]))')

  await page.goto(`${url}/ui/metrics?q=work_total&${rangeBefore(endMs - 100 * DAY_MS)}`)
  await page.getByRole('button', { name: 'Go to that time' }).click()
  await page.getByRole('img', { name: 'Values over time' }).waitFor()
  expectNoErrors(page)
})

test('Metrics opens on the metrics of the user, and a series keeps its colour from page to page', async () => {
  const { url } = await startServer()
  const endMs = thisMinute()
  for (const job of ['cart', 'payment', 'stock']) await pushCounter(url, job, 60, endMs)
  await pushCounter(url, 'trefoil', 60, endMs, 'alertmanager_notifications_total')
  const panels = [
    { type: 'timeseries', title: 'Work', targets: [{ expr: 'work_total{job!="cart"}', legendFormat: '{{job}}' }] },
  ]
  const body = JSON.stringify({ title: 'Work', panels })
  await fetch(`${url}/trefoil/api/v1/documents/dashboard/work`, { method: 'PUT', body })
  const range = rangeBefore(endMs, 20)
  const page = await openPage(`${url}/ui/metrics?${range}`)
  await page.getByRole('img', { name: 'work_total over time' }).waitFor()
  const ofServer = page.getByRole('link', { name: /^alertmanager_notifications_total/ })
  expect(await ofServer.count()).toBe(0)
  await page.getByLabel('Find a metric').fill('notifications')
  await ofServer.waitFor()

  const colourOn = async (address: string) => {
    await page.goto(`${url}/ui/${address}&${range}`)
    const dot = page.getByRole('button', { name: 'payment', exact: true }).locator('.dot')
    return dot.evaluate((element) => getComputedStyle(element).backgroundColor)
  }
  expect(await colourOn('metrics?q=sum by (job) (work_total)')).toBe(await colourOn('dashboards?dashboard=work'))

  // Counts are bars with a total.
  await page.goto(`${url}/ui/metrics?q=sum(increase(work_total[$__interval]))&${range}`)
  await page.getByRole('columnheader', { name: 'total' }).waitFor()
  expectNoErrors(page)
})

test('old lines are found, linked, and filtered by their exact values', async () => {
  const { url } = await startServer(['limits_config.reject_old_samples=false'])
  const startMs = Date.UTC(2003, 7, 1, 12)
  const order = '{"order_id":1823456789012345675,"price":10.50,"cart":{"tags":["a\\"b", 1.0]}}'
  const lines = Array.from({ length: 2000 }, (_, at): [number, string] => [
    // The linked line shares its millisecond with more lines than a page has.
    startMs + (at < 700 ? 0 : at),
    at === 0 ? order : `{"order_id":1823456789012345600,"price":10.5,"step":${at}}`,
  ])
  await pushText(url, { service_name: 'old' }, lines)
  const page = await openPage(`${url}/ui/logs`)
  await page.getByText('is from 1 Aug 2003').waitFor()
  await page.getByRole('button', { name: 'Go to that time' }).click()
  await page.getByRole('button', { name: /^1 Aug 2003 / }).waitFor()
  const grid = page.getByRole('grid', { name: 'Log lines' })
  const row = grid.getByRole('row').filter({ hasText: '5675' })
  await expect
    .poll(async () => {
      await grid.evaluate((list) => list.scrollTo(0, list.scrollHeight))
      return (await grid.getAttribute('aria-rowcount')) === '2000' && (await row.count())
    })
    .toBe(1)
  await row.click()
  await page.waitForURL(/open=/)
  const link = page.url()

  const detail = page.getByRole('complementary', { name: 'Line' })
  for (const field of ['order_id', 'price', 'cart_tags']) {
    await page.goto(link)
    await detail.getByText('"order_id": 1823456789012345675').waitFor()
    await row.waitFor()
    await detail.getByText(field, { exact: true }).hover()
    await detail.getByRole('button', { name: `Keep only ${field}` }).click()
    await expect.poll(() => grid.getAttribute('aria-rowcount')).toBe('1')
    await row.waitFor()
  }
  await page.goto(link.replace(/open=\d+/, 'open=1000000'))
  await page.getByText('The linked line is not in this result.').waitFor()
  expectNoErrors(page)
})
