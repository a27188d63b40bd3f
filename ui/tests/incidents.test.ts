// Somebody is woken, opens the page, and must know the cause without a click.

import { expect, test } from 'vitest'
import { INCIDENTS, quietHour } from '../shop/incidents.ts'
import { pushSystem } from '../shop/otlp.ts'
import type { SystemData } from '../shop/system.ts'
import { expectNoErrors, openPage, startServer } from './harness.ts'

const NAMED_WITHIN_MS = 10_000

/** Opens the page of a server that has the hour before now. */
async function openAfter(make: (endMs: number) => SystemData) {
  const server = await startServer()
  const endMs = Date.now()
  await pushSystem(server.url, make(endMs))
  const openedMs = performance.now()
  const page = await openPage(`${server.url}/ui/home?tz=utc`)
  const causes = page.locator('.causes section')
  return {
    page,
    endMs,
    openedMs,
    texts: async () => (await causes.allInnerTexts()).map((text) => text.replace(/\s+/g, ' ')),
  }
}

const clock = (ms: number) => new Date(ms).toISOString().slice(11, 16)
/** Times that are right within a minute. */
const near = (ms: number) => [-60_000, 0, 60_000].map((shift) => clock(ms + shift))

test.each(INCIDENTS)('the page names the cause: $name', async ({ make, says, begins, ends }) => {
  const { page, endMs, openedMs, texts } = await openAfter(make)
  const missing = async () => {
    const all = await texts()
    const lacks = all.map((text) => says.filter((one) => !one.test(text)))
    return lacks.some((one) => one.length === 0) ? [] : [all, lacks]
  }
  await expect.poll(missing).toEqual([])
  expect(performance.now() - openedMs).toBeLessThan(NAMED_WITHIN_MS)
  const named = (await texts()).find((text) => says.every((one) => one.test(text)))
  const since = /\bsince (\d\d:\d\d)/.exec(named ?? '')?.[1]
  if (begins !== undefined) expect(near(endMs - begins * 60_000)).toContain(since)
  if (ends !== undefined) expect(near(endMs - ends * 60_000)).toContain(/over since (\d\d:\d\d)/.exec(named ?? '')?.[1])
  expectNoErrors(page)
})

test('a small rate of errors that was always there is no headline', async () => {
  const { page, texts } = await openAfter(quietHour)
  await page.getByRole('row', { name: /^pricing [\d.]+\/s/ }).waitFor()
  await page.waitForLoadState('networkidle')
  expect(await texts()).toEqual([])
  expectNoErrors(page)
})
