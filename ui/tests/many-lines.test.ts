import { expect, test } from 'vitest'
import { expectNoErrors, openPage, pushText, startServer } from './harness.ts'

const LINES = 50_000
const FRAMES = 60
/** Processor time of the main thread for a scrolled frame, in milliseconds. */
const FRAME_MS_MAX = 40

test('fifty thousand lines scroll, wrap, and are copied', async () => {
  const server = await startServer()
  const endMs = Date.now() - 60_000
  const startMs = endMs - LINES
  for (let from = 0; from < LINES; from += 10_000) {
    const lines = Array.from({ length: 10_000 }, (_, at): [number, string] => {
      const number = from + at
      return [startMs + number, `line ${String(number).padStart(5, '0')} ${'x'.repeat((number * 37) % 300)}`]
    })
    await pushText(server.url, { service_name: 'many' }, lines)
  }
  await pushText(server.url, { service_name: 'huge' }, [[endMs + 10, `huge ${'y'.repeat(200_000)}`]])
  const page = await openPage(`${server.url}/ui/logs?from=${startMs - 1000}&to=${endMs + 1000}&q={service_name="many"}`)
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write'])
  const grid = page.getByRole('grid', { name: 'Log lines' })
  const number = async (at: 'first' | 'last') =>
    Number(/line (\d+)/.exec(await grid.getByRole('row')[at]().innerText())?.[1])
  await grid.getByRole('row').first().waitFor()
  expect(await number('first')).toBe(LINES - 1)

  // Each page of older lines is fetched when the end comes near.
  await expect
    .poll(
      async () => {
        await grid.evaluate((list) => list.scrollTo(0, list.scrollHeight))
        return number('last')
      },
      { timeout: 120_000, interval: 50 },
    )
    .toBe(0)
  expect(await grid.getAttribute('aria-rowcount')).toBe(String(LINES))

  // Visible rows follow each other without a gap, also when they are wrapped.
  const check = async () => {
    const rows = await grid.getByRole('row').evaluateAll((elements) =>
      elements.map((row) => {
        const { top, bottom } = row.getBoundingClientRect()
        const text = row.querySelector('.text')
        return {
          number: Number(/line (\d+)/.exec(row.textContent ?? '')?.[1]),
          top,
          bottom,
          overflows: (text?.scrollHeight ?? 0) > bottom - top + 1,
        }
      }),
    )
    rows.slice(1).forEach((row, at) => {
      expect(row.number).toBe((rows[at]?.number ?? 0) - 1)
      expect(Math.abs(row.top - (rows[at]?.bottom ?? 0))).toBeLessThan(1)
      expect(row.overflows).toBe(false)
    })
  }
  await check()
  const height = () => grid.evaluate((list) => list.scrollHeight)
  const unwrappedHeight = await height()
  await page.keyboard.press('w')
  await expect.poll(height).toBeGreaterThan(unwrappedHeight)
  await grid.evaluate((list) => list.scrollTo(0, 300_000))
  await expect.poll(() => number('first')).toBeGreaterThan(LINES / 2)
  await check()

  // Processor time, because other programs share the machine.
  const session = await page.context().newCDPSession(page)
  await session.send('Performance.enable', { timeDomain: 'threadTicks' })
  const usedMs = async () => {
    const { metrics } = await session.send('Performance.getMetrics')
    return 1000 * (metrics.find((metric) => metric.name === 'TaskDuration')?.value ?? 0)
  }
  const before = await usedMs()
  await grid.evaluate(async (list, frames) => {
    for (let frame = 0; frame < frames; frame += 1) {
      list.scrollTop += 400
      await new Promise(requestAnimationFrame)
    }
  }, FRAMES)
  expect(((await usedMs()) - before) / FRAMES).toBeLessThan(FRAME_MS_MAX)

  await grid.evaluate((list) => list.scrollTo(0, 0))
  await page.keyboard.press('w')
  const rows = grid.getByRole('row')
  await rows.nth(1).click()
  await rows.nth(3).click({ modifiers: ['Shift'] })
  await page.keyboard.press('Control+c')
  const copied = (await page.evaluate(() => navigator.clipboard.readText())).split('\n')
  expect(copied.map((text) => text.slice(0, 10))).toEqual([2, 3, 4].map((back) => `line ${LINES - back}`))

  await page.goto(`${server.url}/ui/logs?from=${startMs}&to=${endMs + 1000}&q={service_name="huge"}`)
  await grid.getByText('huge').waitFor()
  expect((await rows.first().innerText()).length).toBeLessThan(2100)
  expectNoErrors(page)
})
