// From a dashboard to logs and traces.

import { expect, test } from 'vitest'
import { violations } from './axe.ts'
import { pushSystem } from '../shop/otlp.ts'
import { expectNoErrors, openPage, pushText, rangeBefore, startServer, thisMinute } from './harness.ts'
import { button } from './journey.ts'
import { panelOf, saveDashboard, statText } from './panels.ts'

const datasource = { type: 'loki' }

test('a line of a panel opens with its trace and context, and a click on a chart leads to the logs of that series', async () => {
  const { url } = await startServer()
  const endMs = thisMinute()
  const ms = endMs - 360_000
  for (const [at, service] of ['cart', 'pay'].entries()) {
    const ids = { resource: { 'service.name': service }, traceId: `${at + 1}`.repeat(32), attributes: {} }
    const id = '1'.repeat(16)
    await pushSystem(url, {
      lines: ['first', 'second'].map((text) => ({
        ...ids,
        ms,
        level: 'info',
        text: `${text} of ${service}`,
        spanId: id,
      })),
      spans: [{ ...ids, id, parentId: '', name: 'job', kind: 2, startMs: ms, endMs: ms + 5, error: '' }],
      samples: [{ ...ids, ms, name: 'queue', kind: 'gauge', value: 1 + 9 * at }],
    })
  }
  const dashboard = await saveDashboard(url, [
    { type: 'timeseries', title: 'Queue', targets: [{ expr: 'queue' }] },
    {
      type: 'logs',
      title: 'Lines',
      targets: ['cart', 'pay'].map((name) => ({ datasource, expr: `{service_name="${name}"}` })),
    },
  ])
  const page = await openPage(`${dashboard}&${rangeBefore(endMs, 10)}`, { bypassCSP: true })
  await panelOf(page, 'Lines').getByText('second of pay').click()
  expect(await page.getByRole('link', { name: 'Trace', exact: true }).getAttribute('href')).toContain('2'.repeat(32))
  await button(page, 'Context').click()
  expect(await page.locator('[role=row][aria-current]').innerText()).toContain('second of pay')

  await page.goBack()
  await panelOf(page, 'Queue')
    .locator('.u-over')
    .click({ position: { x: 550, y: 5 } })
  const links = page.getByRole('group', { name: 'Logs and traces of a series' })
  expect(await links.getByRole('link', { name: 'Traces' }).getAttribute('title')).toBe(
    '{ resource.service.name = "pay" }',
  )
  expect(await violations(page)).toEqual([])
  await links.getByRole('link', { name: 'Logs' }).click()
  await page.waitForURL(/ui\/logs/)
  await expect
    .poll(() => page.getByRole('row').allInnerTexts())
    .toEqual(new Array(2).fill(expect.stringContaining('of pay')))
  expectNoErrors(page)
})

test('the builder reads durations, a count that becomes a stat covers the range, and a label becomes a variable', async () => {
  const { url } = await startServer()
  const nowMs = thisMinute()
  await pushText(url, { service_name: 'cart' }, [
    [nowMs - 600_000, 'took=52ms'],
    [nowMs - 60_000, 'took=2s'],
  ])
  const expr = 'sum(count_over_time({service_name="cart"} [$__interval]))'
  const dashboard = await saveDashboard(url, [{ type: 'timeseries', title: 'Lines', targets: [{ datasource, expr }] }])
  const page = await openPage(`${dashboard}&edit=1`)
  for (const name of ['More: Lines', 'Edit']) await button(page, name).click()
  await page.getByRole('heading', { name: /^Suggested for/ }).waitFor()
  await button(page, 'Stat').click()
  await button(page, 'Apply').click()
  await expect.poll(() => statText(page, 'Lines')).toBe('2')
  for (const name of ['Variables', 'From a label', 'service_name logs', 'Done', 'Save'])
    await button(page, name).click()
  await button(page, 'Edit').waitFor()
  await button(page, 'all').click()
  await page.getByText('cart', { exact: true }).waitFor()

  await page.goto(`${url}/ui/logs`)
  await page.getByLabel('Show', { exact: true }).selectOption('Maximum')
  for (const name of ['Choose a field', 'took parsed']) await button(page, name).click()
  await page.getByRole('row', { name: /Maximum took.* 52 ms 2 s / }).waitFor()
  expectNoErrors(page)
})
