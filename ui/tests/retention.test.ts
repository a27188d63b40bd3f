import { expect, test } from 'vitest'
import { violations } from './axe.ts'
import { expectNoErrors, openPage, startServer } from './harness.ts'

const DAY_MS = 86_400_000

test('the retention is shown, and another value is stored after a preview of the lines that it deletes', async () => {
  const { url } = await startServer([])
  for (const days of [40, 35, 2]) {
    const values = [[`${Date.now() - days * DAY_MS}000000`, 'an order']]
    const body = JSON.stringify({ streams: [{ stream: { app: 'shop' }, values }] })
    const headers = { 'content-type': 'application/json', 'x-trefoil-backfill': 'true' }
    expect((await fetch(`${url}/loki/api/v1/push`, { method: 'POST', headers, body })).status).toBe(204)
    expect((await fetch(`${url}/flush`, { method: 'POST' })).status).toBe(204)
  }
  // The policy of the page lets no other program run, so the checker of accessibility needs a page without it.
  const page = await openPage(`${url}/ui/server`, { bypassCSP: true })
  await page.getByRole('button', { name: 'Retention' }).click()
  await page.getByText('The first start has chosen this limit').waitFor()
  await page.getByRole('row', { name: 'metrics forever' }).waitFor()
  await page.getByText('No data is beyond its retention.').waitFor()

  await page.getByLabel('Try a retention').fill('30d')
  await page.getByRole('button', { name: 'Preview' }).click()
  await page.getByRole('row', { name: 'fake logs 2 ' }).waitFor()
  expect(await violations(page)).toEqual([])
  await page.getByRole('button', { name: 'Store this retention' }).click()
  await page.getByRole('heading', { name: 'The next run deletes' }).waitFor()
  await page.getByRole('row', { name: 'logs 30d' }).waitFor()
  expectNoErrors(page)

  await page.getByLabel('Try a retention').fill('6m')
  await page.getByRole('button', { name: 'Preview' }).click()
  await page.getByRole('alert').getByText('means minutes').waitFor()
})
