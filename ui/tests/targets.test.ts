import { expect, test } from 'vitest'
import { expectNoErrors, openPage } from './harness.ts'
import { launchServer } from './server.ts'

test('the page says why targets are down or missing, and filters them', async () => {
  const server = await launchServer()
  const pool = { name: 'shop', up: 0, down: 0, unknown: 0, dropped: 0, error: '', emptyReason: '' }
  const target = {
    pool: 'shop',
    agent: 'web-1',
    labels: {},
    lastScrapeNs: 1,
    lastSeconds: 0,
    interval: '',
    timeout: '',
  }
  const list = {
    pools: [
      { ...pool, up: 1, down: 1 },
      { ...pool, name: 'empty', emptyReason: 'no pod matches' },
    ],
    targets: [
      { ...target, url: 'http://cart', health: 'up', lastError: '' },
      { ...target, url: 'http://till', health: 'down', lastError: '<b>401</b>' },
    ],
    rejected: [
      { kind: 'PodMonitor', name: 'shop/typo', reason: 'unknown field' },
      { kind: 'Probe', name: 'shop/other', reason: 'not selected: the labels do not match' },
    ],
  }
  try {
    const body = JSON.stringify({ agent: 'web-1', intervalMs: 600_000, list })
    expect((await fetch(`${server.url}/trefoil/api/v1/targets`, { method: 'POST', body })).status).toBe(204)
    const page = await openPage(`${server.url}/ui/targets`)
    await page.getByText('http://cart').waitFor()
    await page.getByRole('heading', { name: 'Monitors that an agent does not select' }).waitFor()
    await page.getByRole('button', { name: 'Only problems' }).click()
    await page.getByText('http://cart').waitFor({ state: 'detached' })
    for (const text of ['<b>401</b>', 'no pod matches', 'unknown field']) await page.getByText(text).waitFor()
    await page.getByLabel('Find a target').fill('TYPO')
    await page.getByText('http://till').waitFor({ state: 'detached' })
    await page.getByText('shop/typo').waitFor()
    expectNoErrors(page)
    await page.close()
  } finally {
    await server.stop()
  }
})
