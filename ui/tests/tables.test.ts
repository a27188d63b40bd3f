import { expect, test } from 'vitest'
import { expectNoErrors, openPage, openShop } from './harness.ts'

const QUERY = '{service_name=~".+"} | stats count() as lines, unique(detected_level) by (service_name)'

function linesByService(): [string, number][] {
  const counts = new Map<string, number>()
  for (const { service } of openShop().data.lines) counts.set(service, (counts.get(service) ?? 0) + 1)
  return [...counts].sort((a, b) => b[1] - a[1] || a[0].localeCompare(b[0]))
}

test('a table is sorted by a click, and a row leads to its lines', async () => {
  const { url, startMs, endMs } = openShop()
  const page = await openPage(`${url}/ui/logs?from=${startMs}&to=${endMs}&q=${encodeURIComponent(QUERY)}`)
  const table = page.getByRole('table', { name: 'Statistics' })
  const column = (at: number) => table.locator(`tbody td:nth-child(${at})`).allInnerTexts()
  const expected = linesByService()
  await expect.poll(() => column(1)).toEqual(expected.map(([service]) => service))
  expect(await column(2)).toEqual(expected.map(([, count]) => count.toLocaleString('en')))
  await table.getByRole('button', { name: 'service_name' }).click()
  const names = expected.map(([service]) => service).sort()
  await expect.poll(() => column(1)).toEqual(names)
  await table.locator('tbody').getByRole('button', { name: 'lines' }).first().click()
  const count = new Map(expected).get(names[0] ?? '')?.toLocaleString('en')
  await expect.poll(() => page.locator('footer [role=status]').innerText()).toBe(`${count} lines`)
  expectNoErrors(page)
})

test('a table is the query of a panel', async () => {
  const { url, startMs, endMs } = openShop()
  const datasource = { type: 'loki' }
  const targets = [{ refId: 'A', expr: QUERY, datasource }]
  const panel = { id: 1, type: 'table', title: 'Services', datasource, targets, gridPos: { x: 0, y: 0, w: 24, h: 12 } }
  const board = `${url}/trefoil/api/v1/documents/dashboard/statistics`
  await fetch(board, { method: 'PUT', body: JSON.stringify({ title: 'Statistics', panels: [panel] }) })
  const page = await openPage(`${url}/ui/boards?board=statistics&from=${startMs}&to=${endMs}`)
  const table = page.getByRole('table', { name: 'Services' })
  const expected = linesByService().map(([service]) => service)
  await expect.poll(() => table.locator('tbody td:first-child').allInnerTexts()).toEqual(expected)
  expect(await table.locator('th').allTextContents()).toEqual(['service_name', 'lines', 'unique_detected_level'])
  expectNoErrors(page)
  await fetch(board, { method: 'DELETE' })
})

test('a subquery is drawn in the page of logs', async () => {
  const { url, startMs, endMs } = openShop()
  const query = 'max_over_time(sum by (service_name) (rate({service_name=~".+"}[1m]))[5m:1m])'
  const page = await openPage(`${url}/ui/logs?from=${startMs}&to=${endMs}&q=${encodeURIComponent(query)}`)
  for (const [service] of linesByService()) await page.getByRole('row', { name: service }).first().waitFor()
  expectNoErrors(page)
})
