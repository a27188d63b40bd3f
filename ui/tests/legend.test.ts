import { expect, test } from 'vitest'
import { violations } from './axe.ts'
import { expectNoErrors, openPage, startServer } from './harness.ts'
import { button } from './journey.ts'
import { panelOf, saveDashboard } from './panels.ts'

test('a legend isolates a series, and the full view has its last value, mean and maximum', async () => {
  const targets = ['a', 'b', 'c'].map((legendFormat, at) => ({ expr: `vector(${at + 1})`, legendFormat }))
  const gridPos = { x: 0, y: 0, w: 12, h: 8 }
  const dashboard = await saveDashboard((await startServer()).url, [
    { type: 'timeseries', title: 'Load', targets, gridPos },
  ])
  const page = await openPage(dashboard, { bypassCSP: true })
  const panel = panelOf(page, 'Load').first()
  /** The series in the tooltip, which are those that are drawn. */
  const drawn = async () => {
    await page.mouse.move(0, 0)
    await page.locator('.u-over').last().hover()
    return (await page.locator('.chart-tooltip span').allInnerTexts()).sort()
  }
  await button(panel, 'b').click()
  await expect.poll(drawn).toEqual(['b'])
  await button(panel, 'c').click({ modifiers: ['Shift'] })
  await Promise.all([page.waitForResponse(/query_range/), button(page, 'Refresh').click()])
  await expect.poll(drawn).toEqual(['b', 'c'])
  await button(panel, 'a').click()
  await button(panel, 'a').click()
  await expect.poll(drawn).toEqual(['a', 'b', 'c'])

  await button(panel, 'More: Load').click()
  expect(
    await panel.getByRole('group', { name: 'Query B' }).getByRole('link', { name: 'Alert when…' }).getAttribute('href'),
  ).toContain('new=promql&q=vector(2)')
  await button(panel, 'Full view').click()
  const full = page.getByRole('dialog', { name: 'Full view' })
  await full.getByRole('row', { name: 'Series Last * Mean Max' }).waitFor()
  await full.getByRole('row', { name: 'b 2 2 2' }).waitFor()
  expect(await violations(page)).toEqual([])
  await expect.poll(drawn).toEqual(['a', 'b', 'c'])
  expect(await full.locator('.chart-tooltip').count()).toBe(1)
  await button(full, 'b').click()
  await page.reload()
  await full.getByRole('button', { name: 'a', exact: true, pressed: false }).waitFor()
  await expect.poll(drawn).toEqual(['b'])
  await page.keyboard.press('Escape')
  await full.waitFor({ state: 'detached' })
  await expect.poll(drawn).toEqual(['b'])
  expectNoErrors(page)
})
