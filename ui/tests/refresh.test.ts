import type { Route } from 'playwright-core'
import { expect, test } from 'vitest'
import { expectNoErrors, openPage, startServer } from './harness.ts'
import { panelOf, saveDashboard, stat, statText } from './panels.ts'

const QUERY = /v1\/query\?/
const CLOCK = stat('Clock', { expr: 'vector(time())', instant: true })

test('a wall display refreshes at any way to write its interval, and says how old its data is', async () => {
  const dashboard = await saveDashboard((await startServer()).url, [CLOCK], { refresh: '1m' })
  const page = await openPage('about:blank')
  await page.clock.install()
  for (const refresh of ['60s', '1m', '0m60s', 'nonsense']) {
    await page.goto(`${dashboard}&kiosk&refresh=${refresh}`)
    const first = await statText(page, 'Clock')
    await page.clock.fastForward(65_000)
    await expect.poll(() => statText(page, 'Clock'), { message: refresh }).not.toBe(first)
    await page.getByText(/^Updated \d+ s ago$/).waitFor()
  }
  await page.route(QUERY, (route) => route.fulfill({ status: 500, body: 'broken' }))
  // The timer starts when the page has seen its answers, so the clock moves until it has fired.
  await expect
    .poll(async () => {
      await page.clock.fastForward(65_000)
      return page.locator('.level-error', { hasText: /^Updated \d+ min ago$/ }).count()
    })
    .toBe(1)
  expectNoErrors(page)
})

test('a refresh waits for slow answers, and neither cancels a query nor dims a panel', async () => {
  const templating = { list: [{ name: 'job', type: 'query', query: 'label_values(job)' }] }
  const dashboard = await saveDashboard((await startServer()).url, [CLOCK], { templating })
  const page = await openPage('about:blank')
  await page.clock.install()
  const [held, cancelled]: [Route[], string[]] = [[], []]
  await page.route(QUERY, (route) => void held.push(route))
  page.on('requestfailed', (request) => QUERY.test(request.url()) && cancelled.push(request.url()))
  // A busy browser draws a new panel late, and no refresh may begin before that.
  await page.addInitScript(() => {
    window.IntersectionObserver = class extends IntersectionObserver {
      override observe(target: Element): void {
        addEventListener('drawn', () => super.observe(target))
      }
    }
  })
  let variableRequests = 0
  page.on('request', (request) => (variableRequests += Number(request.url().includes('/job/values'))))
  await page.goto(`${dashboard}&kiosk&refresh=5s`)
  await panelOf(page, 'Clock').waitFor()
  const requestsBefore = variableRequests
  await page.clock.runFor(12_000)
  await page.evaluate(() => dispatchEvent(new Event('drawn')))
  await expect.poll(() => held.length).toBe(1)
  expect(variableRequests).toBe(requestsBefore)
  for (let round = 0; round < 3; round += 1) {
    await expect.poll(() => held.length).toBe(round + 1)
    await page.clock.runFor(12_000)
    expect(await panelOf(page, 'Clock').getAttribute('aria-busy')).toBe('true')
    expect(
      await panelOf(page, 'Clock')
        .locator('.body')
        .evaluate((body) => getComputedStyle(body).opacity),
    ).toBe('1')
    const result = [{ metric: {}, value: [0, String(round)] }]
    await held[round]?.fulfill({ json: { data: { resultType: 'vector', result } } })
    await expect.poll(() => statText(page, 'Clock')).toBe(String(round))
  }
  expect(cancelled).toEqual([])
  expectNoErrors(page)
})

test('a dashboard does not inherit the default range of the last one', async () => {
  const { url } = await startServer()
  const page = await openPage(await saveDashboard(url, [CLOCK], { time: { from: 'now-15m', to: 'now' } }))
  await page.waitForURL(/from=now-15m/)
  await page.getByRole('link', { name: 'All dashboards' }).click()
  await page.waitForURL((address) => address.search === '')
  expectNoErrors(page)
})
