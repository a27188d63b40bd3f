import { expect, test } from 'vitest'
import { pushSpans } from '../shop/push.ts'
import type { ShopSpan } from '../shop/shop.ts'
import { expectNoErrors, openPage, startServer } from './harness.ts'
import { startStopwatch } from './stopwatch.ts'

const SPANS = 10_000
const LEVELS = 15
const TRACE = 'b'.repeat(32)
const id = (number: number) => String(number + 1).padStart(16, '0')

/** A tree of 15 levels in which one leaf is slow. */
function bigTrace(startMs: number): ShopSpan[] {
  const base = { traceId: TRACE, service: 'tree', pod: 'tree-1', kind: 1, error: '', attributes: {} }
  return Array.from({ length: SPANS }, (_, at): ShopSpan => {
    // The first spans are a chain; the others hang below it.
    const parent = at < LEVELS ? at - 1 : at % (LEVELS - 1)
    const from = startMs + (at < LEVELS ? at : 20 + (at % 900))
    const isSlow = at === LEVELS - 1
    const endMs = at < LEVELS - 1 ? startMs + 2000 - at : isSlow ? startMs + 1900 : from + 1
    return {
      ...base,
      id: id(at),
      parentId: at === 0 ? '' : id(parent),
      name: isSlow ? 'slow leaf: SELECT amount' : `work ${at}`,
      startMs: from,
      endMs,
    }
  })
}

test('ten thousand spans open quickly and are read by keyboard', async () => {
  const server = await startServer()
  const startMs = Date.now() - 60_000
  await pushSpans(server.url, bigTrace(startMs))
  const page = await openPage(`${server.url}/ui/traces`)
  const expectWithin = await startStopwatch(server.url)
  await page.goto(`${server.url}/ui/traces?id=${TRACE}`)
  const grid = page.getByRole('grid', { name: 'Spans' })
  await grid.getByText('work 0', { exact: true }).waitFor()
  await expectWithin(page, 30_000)
  expect(Number(await grid.getAttribute('aria-rowcount'))).toBe(SPANS)

  // The critical path ends in the slow leaf.
  await page.goto(`${server.url}/ui/traces?id=${TRACE}&span=${id(LEVELS - 1)}`)
  const detail = page.getByRole('complementary', { name: 'Span' })
  await detail.getByText('slow leaf').waitFor()
  expect(await detail.innerText()).toMatch(/1\.89 s self time on the critical path/)

  // Zoom shows spans of a millisecond; arrows move through the tree.
  await page.keyboard.press('ArrowLeft')
  await expect.poll(() => detail.getByRole('heading', { level: 2 }).innerText()).toBe(`work ${LEVELS - 2}`)
  await page.keyboard.press('ArrowDown')
  await page.keyboard.press('+')
  const bar = grid.locator('.chosen .bar')
  await expect.poll(async () => (await bar.boundingBox())?.width ?? 0).toBeGreaterThan(300)
  await page.keyboard.press('Escape')
  await expect.poll(() => page.url()).not.toContain('span=')

  // The search opens a parent that was closed by hand.
  await page.goto(`${server.url}/ui/traces?id=${TRACE}`)
  await grid.getByRole('button', { name: 'Collapse' }).first().click()
  await expect.poll(() => grid.getAttribute('aria-rowcount')).toBe('1')
  const count = page.getByRole('search').getByRole('status')
  const chosen = grid.locator('.chosen.match .name .cut')
  await page.keyboard.press('/')
  const expectSearchWithin = await startStopwatch(server.url)
  await page.keyboard.type('Work 999')
  await expect.poll(() => count.innerText()).toMatch(/^\d+ of 11$/)
  await expectSearchWithin(page, 30_000)
  const position = parseInt(await count.innerText())
  await page.keyboard.press('Enter')
  await expect.poll(() => count.innerText()).toBe(`${(position % 11) + 1} of 11`)
  await page.getByRole('button', { name: 'Previous match' }).click()
  await expect.poll(() => count.innerText()).toBe(`${position} of 11`)
  expect(await chosen.innerText()).toMatch(/^work 999\d?$/)
  expect(page.url()).toContain('find=Work+999')

  // A link with a search opens on its first match, whose name is whole at the deepest level.
  await page.goto(`${server.url}/ui/traces?id=${TRACE}&find=slow`)
  await expect.poll(() => count.innerText()).toBe('1 of 1')
  expect(await chosen.evaluate((name) => name.scrollWidth - name.clientWidth)).toBe(0)
  expectNoErrors(page)
})
