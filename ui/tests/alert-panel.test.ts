// The table of alerts and its panel: by thumb on a phone, and by keyboard.

import type { Locator, Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { ruleRow, rulePanel } from './alertPage.ts'
import { violations } from './axe.ts'
import { expectNoErrors, openPage, pushText, startServer } from './harness.ts'
import { button } from './journey.ts'

const PHONE = { viewport: { width: 390, height: 780 }, isMobile: true, hasTouch: true, bypassCSP: true }
const TARGET_PX_MIN = 44
/** A thumb reaches the lowest third of the screen. */
const REACH_TOP_PX = (PHONE.viewport.height * 2) / 3

const of = (service: string) => `label_replace(vector(0.4), "service", "${service}", "", "")`
const RULES = [
  { alert: 'CacheIsCold', expr: `${of('cart')} or ${of('search')}`, labels: { severity: 'warning' } },
  {
    alert: 'PaymentsFail',
    expr: `${of('payment')} > 0.05`,
    labels: { severity: 'critical' },
    annotations: { summary: 'Payments fail for <b>many</b> customers' },
  },
  { alert: 'Quiet', expr: 'count_over_time({service_name="payment"} |= "bank" [1h]) == 0' },
  { alert: 'Broken', expr: `vector(1) + on () (${of('a')} or ${of('b')})` },
]

/** A server on which three alerts fire. `notifying` lists the names of those that are not silenced. */
async function startAlerting(): Promise<{ url: string; notifying: () => Promise<string[]> }> {
  const { url } = await startServer()
  await pushText(url, { service_name: 'payment' }, [[Date.now() - 5000, 'level=error msg="the bank does not answer"']])
  const body = JSON.stringify({ name: 'shop', interval: '1s', rules: RULES })
  expect((await fetch(`${url}/prometheus/config/v1/rules/web`, { method: 'POST', body })).status).toBe(202)
  const notifying = async () => {
    const answer = await fetch(`${url}/alertmanager/api/v2/alerts?silenced=false`)
    return ((await answer.json()) as { labels: { alertname: string } }[]).map(({ labels }) => labels.alertname).sort()
  }
  await expect.poll(notifying).toEqual(['CacheIsCold', 'CacheIsCold', 'PaymentsFail'])
  return { url, notifying }
}

/** The elements that scroll sideways. */
const scrollers = (page: Page) =>
  page.evaluate(() =>
    [document.documentElement, ...document.querySelectorAll('main *')]
      .filter((one) => one === document.documentElement || /auto|scroll/.test(getComputedStyle(one).overflowX))
      .filter((one) => one.scrollWidth > one.clientWidth)
      .map((one) => `${one.tagName}.${one.className}`),
  )

/** Taps a control that must be large and low without any scrolling. */
async function tapByThumb(control: Locator): Promise<void> {
  await control.waitFor()
  // A menu takes its place in the frame after it has opened.
  await expect.poll(async () => (await control.boundingBox())?.y).toBeGreaterThanOrEqual(REACH_TOP_PX)
  const { x = -1, y = 0, width = 0, height = 0 } = (await control.boundingBox()) ?? {}
  expect(Math.min(width, height), String(control)).toBeGreaterThanOrEqual(TARGET_PX_MIN)
  expect(x).toBeGreaterThanOrEqual(0)
  expect(x + width).toBeLessThanOrEqual(PHONE.viewport.width)
  expect(y + height).toBeLessThanOrEqual(PHONE.viewport.height)
  expect(await scrollers(control.page())).toEqual([])
  await control.tap()
}

async function readLogsAndSilence(page: Page, within: Locator): Promise<void> {
  await tapByThumb(within.getByRole('link', { name: 'Logs' }))
  await page.waitForURL(/\/ui\/logs/)
  await page.getByText('the bank does not answer').first().waitFor()
  await page.goBack()
  await tapByThumb(within.getByRole('button', { name: /^Silence/ }))
  await tapByThumb(button(page, 'for 1 hour'))
}

test('on a phone, one thumb leads from the list to the most urgent alert, its logs and a silence', async () => {
  const { url, notifying } = await startAlerting()
  const page = await openPage(`${url}/ui/slos`, PHONE)
  await tapByThumb(page.getByRole('link', { name: 'Alerts', exact: true }))
  await ruleRow(page, 'CacheIsCold').waitFor()
  expect((await ruleRow(page, 'CacheIsCold').boundingBox())?.height).toBeGreaterThanOrEqual(TARGET_PX_MIN)
  await tapByThumb(button(page, 'Open PaymentsFail'))
  const panel = rulePanel(page, 'PaymentsFail')
  await panel.getByText('Payments fail for <b>many</b> customers').waitFor()
  expect(await violations(page)).toEqual([])
  await readLogsAndSilence(page, panel)
  await button(panel, 'Unsilence').waitFor()
  await expect.poll(notifying).toEqual(['CacheIsCold', 'CacheIsCold'])
  await page.goBack()
  await tapByThumb(button(page, 'Open CacheIsCold'))
  expectNoErrors(page)
})

test('on a phone, one thumb leads from the link in a notification to the logs and a silence', async () => {
  const { url, notifying } = await startAlerting()
  const labels = encodeURIComponent('{alertname="PaymentsFail"}')
  const page = await openPage(`${url}/ui/alerts?view=acknowledge&by=anna&labels=${labels}`, PHONE)
  await tapByThumb(button(page, 'Acknowledge the alert'))
  await page.getByText('acknowledged by anna').waitFor()
  expect(await violations(page)).toEqual([])
  await readLogsAndSilence(page, page.getByRole('main'))
  await expect.poll(notifying).toEqual(['CacheIsCold', 'CacheIsCold'])
  expectNoErrors(page)
})

test('the keyboard opens and closes the panel, links open it, and warnings are in the list', async () => {
  const { url } = await startAlerting()
  const page = await openPage(`${url}/ui/alerts`, { bypassCSP: true })
  await page.getByText('Alerts reach nobody').waitFor()
  const title = button(page, 'CacheIsCold')
  await title.press('Enter')
  const panel = rulePanel(page, 'CacheIsCold')
  await button(panel, 'service=search').press('Enter')
  await expect.poll(() => panel.getByRole('link', { name: 'Logs' }).getAttribute('href')).toContain('search')
  expect(await violations(page)).toEqual([])
  await page.keyboard.press('Escape')
  await panel.waitFor({ state: 'detached' })
  expect(await title.evaluate((one) => one === document.activeElement)).toBe(true)

  await page.getByText('1 rule is failing or blind').getByRole('link', { name: 'Broken' }).click()
  await ruleRow(page, 'Broken').getByText('Evaluation fails').waitFor()
  await rulePanel(page, 'Broken').getByText('The rule cannot be evaluated').waitFor()

  await page.goto(`${url}/ui/alerts?alert=prometheus/web/shop/Quiet`)
  await rulePanel(page, 'Quiet').getByText('Normal').waitFor()
  await rulePanel(page, 'Quiet').getByText('this condition never holds').waitFor()
  await page.getByRole('button', { name: 'Rules 4' }).click()
  await ruleRow(page, 'Quiet').getByText('Warning', { exact: true }).waitFor()
  await page.goto(`${url}/ui/alerts?alert=posted/Gone`)
  await page.getByText('The alert of this link has ended').waitFor()
  expectNoErrors(page)
})
