// A new user sets up alerting by mouse, on a server that has only its address and its folder set. Its clock runs in real time.

import type { Page } from 'playwright-core'
import { expect, onTestFinished, test } from 'vitest'
import { attribute, nanoseconds, post } from '../shop/otlp.ts'
import type { RuleGroup } from '../src/api/alerts.ts'
import type { Schedule } from '../src/api/onCall.ts'
import { violations } from './axe.ts'
import { expectNoErrors, openPage } from './harness.ts'
import { button, countClicks, PATIENTLY, startSlack, type } from './journey.ts'
import { launchServer } from './server.ts'

/** Sends a line as the exporters of OpenTelemetry do. */
function log(url: string, severityText: 'INFO' | 'ERROR', text: string): Promise<void> {
  const severityNumber = severityText === 'INFO' ? 9 : 17
  const record = { timeUnixNano: nanoseconds(Date.now()), severityText, severityNumber, body: { stringValue: text } }
  const resource = { attributes: [attribute('service.name', 'shop')] }
  return post(`${url}/v1/logs`, { resourceLogs: [{ resource, scopeLogs: [{ logRecords: [record] }] }] })
}

/** Opens Home after the first data. */
async function arrive(): Promise<{ url: string; page: Page; clicks: () => Promise<number> }> {
  const server = await launchServer([], [], true)
  onTestFinished(() => server.stop())
  server.raisePriority()
  await log(server.url, 'INFO', 'the shop has started')
  const page = await openPage(`${server.url}/ui/home`, { bypassCSP: true })
  return { url: server.url, page, clicks: await countClicks(page) }
}

test('ten clicks lead to an alert on an error log, which arrives once in Slack', async () => {
  const [slack, { url, page, clicks }] = await Promise.all([startSlack(), arrive()])
  await page.getByRole('link', { name: 'Alerts', exact: true }).click()
  await page.getByRole('button', { name: 'ErrorLogged' }).click()
  await button(page, 'New receiver').click()
  await type(page.getByLabel('Webhook URL'), `${slack.url}/team`)
  await button(page, 'Send a test').click()
  await page.getByText('✓ slack[0] got the test').waitFor()
  expect(slack.messages.splice(0)).toMatchObject([{ path: '/team', text: expect.stringContaining('TestAlert') }])
  expect(await violations(page)).toEqual([])
  await log(url, 'ERROR', 'the card was declined')
  await button(page, 'Save').click()
  await page.getByRole('region', { name: 'Rule ErrorLogged' }).getByText('Notifications go to slack.').waitFor()
  expect(await clicks()).toBeLessThanOrEqual(10)

  await expect.poll(() => slack.messages, PATIENTLY).toHaveLength(1)
  const { title = '', text = '' } = slack.messages[0] ?? {}
  expect(title).toBe('[FIRING:1] ErrorLogged (shop warning)')
  const [name, summary, value, link = ''] = text.split('\n')
  expect([name, summary, value]).toEqual([
    '*ErrorLogged* · service_name=shop · severity=warning',
    'shop has logged an error',
    'Value: 1',
  ])
  expect(text).toContain('the card was declined')
  const [address = '', linkName] = link.slice(1, -1).split('|')
  expect(linkName).toBe(`Open on ${new URL(url).host}`)
  await page.goto(address.replaceAll('&amp;', '&'))
  await page.getByText('the card was declined').first().waitFor()
  for (const place of ['home', 'alerts']) {
    await page.goto(`${url}/ui/${place}`)
    await page.getByText('1 line, above 0 lines').waitFor()
  }
  await page.getByRole('img', { name: 'Values of the last hour' }).waitFor()
  await page.goto('about:blank')

  // The records of the alert and of its message quote the error. Neither may count as one, or cause another message.
  const rule = async () => {
    const answer = await fetch(`${url}/trefoil/api/v1/rules`)
    return ((await answer.json()) as { data: { groups: RuleGroup[] } }).data.groups[0]?.rules[0]
  }
  expect((await rule())?.annotations?.trefoil_wait_for_cause).toBeUndefined()
  for (let evaluations = 0; evaluations < 2; evaluations += 1) {
    const last = (await rule())?.lastEvaluation
    await expect.poll(async () => (await rule())?.lastEvaluation, PATIENTLY).not.toBe(last)
    expect((await rule())?.alerts?.map((alert) => Number(alert.value))).toEqual([1])
  }
  expect(slack.messages).toHaveLength(1)
  expectNoErrors(page)
}, 420_000)

test('twelve clicks lead to a weekly rotation of two people', async () => {
  const [slack, { url, page, clicks }] = await Promise.all([startSlack(), arrive()])
  await page.getByRole('link', { name: 'Alerts', exact: true }).click()
  for (const name of ['Delivery', 'On call', 'New rotation']) await button(page, name).click()
  for (const [at, name] of ['anna', 'ben'].entries()) {
    const person = page.getByRole('group', { name: `Person ${at + 1}` })
    await type(person.getByLabel('Name', { exact: true }), name)
    await type(person.getByLabel('Webhook URL'), `${slack.url}/${name}`)
  }
  expect(await violations(page)).toEqual([])
  await button(page, 'Save').click()
  const card = page.getByRole('region', { name: 'On call for on-call' })
  await card.getByText(/^anna until/).waitFor()
  expect(await clicks()).toBeLessThanOrEqual(12)

  const { schedules } = (await (await fetch(`${url}/trefoil/api/v1/on-call`)).json()) as { schedules: Schedule[] }
  const shifts = schedules[0]?.shifts.slice(1, 3) ?? []
  const days = shifts.map(({ person, start, end }) => [person, (Date.parse(end) - Date.parse(start)) / 86_400_000])
  expect(days).toEqual([
    ['ben', 7],
    ['anna', 7],
  ])
  await post(`${url}/alertmanager/api/v2/alerts`, [{ labels: { alertname: 'ShopIsDown' } }])

  await button(card, 'Edit').click()
  await button(page, 'Add an escalation step').click()
  await page.getByLabel('Receiver', { exact: true }).selectOption('ben')
  await button(page, 'Save').click()
  await card.getByText(/the person on call\s+→ ben after 15m/).waitFor()
  await expect
    .poll(() => slack.messages, PATIENTLY)
    .toMatchObject([{ path: '/anna', text: expect.stringMatching(/ShopIsDown[^]*Acknowledge: <http/) }])
  expectNoErrors(page)
})
