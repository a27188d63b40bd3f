// Somebody has to lower the bill: find what nobody reads, drop it without breaking a dashboard, and pin what matters.

import type { Locator, Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { attribute, nanoseconds, post } from '../shop/otlp.ts'
import { TEMPLATES } from '../src/pages/usage/ruleText.ts'
import { violations } from './axe.ts'
import { expectNoErrors, openPage, openShop, pushText, savedText, startServer } from './harness.ts'

const PHONE = { width: 390, height: 780 }
const TRACE_ID = 'cd'.repeat(16)

const button = (within: Page | Locator, name: string) => within.getByRole('button', { name, exact: true })

/** A server with logs of three services, two series that differ by pod, a trace, and a dashboard. */
async function startFilledServer(settings: string[] = []): Promise<{ url: string; ms: number }> {
  const { url } = await startServer(settings)
  const ms = Date.now() - 120_000
  for (const service_name of ['cart', 'chatty', 'search']) {
    await pushText(
      url,
      { service_name, team: 'shop' },
      Array.from({ length: 20 }, (_, at) => [ms + at, `<b>${service_name}</b> step ${at}`]),
    )
  }
  const time = nanoseconds(ms)
  const resource = { attributes: [attribute('service.name', 'cart')] }
  const dataPoints = ['a', 'b'].map((pod) => ({ timeUnixNano: time, asDouble: 1, attributes: [attribute('pod', pod)] }))
  const metrics = [{ name: 'queue', gauge: { dataPoints } }]
  await post(`${url}/otlp/v1/metrics`, { resourceMetrics: [{ resource, scopeMetrics: [{ metrics }] }] })
  const spans = [
    {
      traceId: TRACE_ID,
      spanId: '1'.repeat(16),
      name: 'checkout',
      kind: 2,
      startTimeUnixNano: time,
      endTimeUnixNano: nanoseconds(ms + 5),
    },
  ]
  await post(`${url}/v1/traces`, { resourceSpans: [{ resource, scopeSpans: [{ spans }] }] })
  const panels = [
    ['logs', 'loki', '{service_name="cart"}'],
    ['timeseries', 'prometheus', 'sum by (pod) (queue)'],
  ].map(([type, source, expr], at) => ({
    id: at + 1,
    type,
    title: `Panel ${at}`,
    gridPos: { x: at * 12, y: 0, w: 12, h: 8 },
    datasource: { type: source },
    targets: [{ refId: 'A', expr }],
  }))
  const body = JSON.stringify({ title: 'Carts', panels })
  expect((await fetch(`${url}/trefoil/api/v1/documents/dashboard/carts`, { method: 'PUT', body })).ok).toBe(true)
  return { url, ms }
}

test('overviews do not count as reading, and an unread service leads to a rule', async () => {
  const { url, ms } = await startFilledServer()
  const page = await openPage(`${url}/ui/home`)
  await page.getByRole('link', { name: 'chatty' }).first().waitFor()
  await page.getByRole('link', { name: 'Metrics', exact: true }).click()
  await page.getByRole('img', { name: 'queue over time' }).waitFor()
  for (const [address, service] of [
    ['logs?q={service_name="search"}', 'search'],
    ['dashboards?dashboard=carts', 'cart'],
  ]) {
    await page.goto(`${url}/ui/${address}`)
    await page.getByText(`<b>${service}</b> step 19`).waitFor()
  }
  await page.getByRole('link', { name: 'Usage' }).click()
  const reads = (name: string) => page.getByRole('row', { name }).locator('.reads').innerText()
  expect(await reads('cart')).toMatch(/^.* by a dashboard$/)
  expect(await reads('search')).toMatch(/^.* by a query$/)
  await page.getByLabel('Group by').selectOption('metric')
  expect(await reads('queue')).not.toContain('by a query')
  await button(page, 'Logs').click()
  await page.getByLabel('Group by').selectOption('team')
  await page.getByRole('link', { name: 'shop' }).click()
  await page.getByLabel('Only unread').check()
  await expect.poll(() => page.locator('td.name a').allInnerTexts()).toEqual(['chatty'])

  await button(page, 'Monthly CSV').click()
  const [file] = await Promise.all([
    page.waitForEvent('download'),
    button(page, new Date(ms).toISOString().slice(0, 7)).click(),
  ])
  expect(await savedText(file)).toContain('chatty')

  await button(page, 'Reduce chatty').click()
  await page.getByText(/retention_stream:[^]*service_name="chatty"/).waitFor()
  await button(page, 'Preview rule').click()
  await page.getByText('Lines: 20 →').waitFor()
  await page.getByText('<b>chatty</b> step').first().waitFor()
  await button(page, 'Save').click()
  await page
    .getByRole('listitem')
    .filter({ hasText: 'service_name="chatty"' })
    .filter({ hasText: 'team="shop"' })
    .getByText('Edit')
    .waitFor()
  expectNoErrors(page)
})

test('a preview names what a rule breaks, and rules are edited, reordered and deleted', async () => {
  const { url } = await startFilledServer(['distributor.ingest_rules_hash_key=key-of-the-test-server'])
  const api = `${url}/trefoil/api/v1/ingest_rules`
  const stored = async () =>
    ((await (await fetch(api)).json()) as { rules: { name: string }[] }).rules.map(({ name }) => name)
  const page = await openPage(`${url}/ui/usage?view=rules`, { bypassCSP: true })
  page.on('dialog', (dialog) => dialog.accept())
  const box = page.getByLabel('Rule as YAML')
  async function preview(from: string, to: string): Promise<void> {
    await button(page, 'YAML').click()
    await box.fill((await box.inputValue()).replace(from, to))
    expect(await page.getByRole('dialog').getByRole('button', { name: 'Save' }).count()).toBe(0)
    await button(page, 'Preview').click()
  }
  await button(page, 'New rule').click()
  await button(page, 'Relabel metrics').click()
  await preview('job="my-job"', 'job=')
  await page.getByRole('alert').getByText('remove-pod').waitFor()
  await preview('job=', 'job="cart"')
  await page.getByText('2 series would collide').waitFor()
  await page.getByRole('link', { name: 'Carts' }).waitFor()
  expect(await violations(page)).toEqual([])
  await button(page, 'Save anyway').click()
  await button(page, 'Edit').click()
  await preview('remove-pod', 'first')
  await button(page, 'Save anyway').click()
  const first = page.getByRole('group', { name: 'first', exact: true })
  await first.waitFor()

  // A colleague adds every template, which the outdated list of this page must not overwrite.
  for (const body of Object.values(TEMPLATES)) {
    const answer = await fetch(api, { method: 'POST', headers: { 'Content-Type': 'application/yaml' }, body })
    expect(answer.ok, await answer.text()).toBe(true)
  }
  const others = (await stored()).slice(1)
  await button(first, 'Disable').click()
  await page.getByRole('alert').waitFor()
  await button(first, 'Move down').click()
  await expect.poll(stored).toEqual([others[0], 'first', ...others.slice(1)])
  await button(first, 'Disable').click()
  await button(first, 'Enable').waitFor()
  expect(await violations(page)).toEqual([])
  await button(first, 'Delete').click()
  await expect.poll(stored).toEqual(others)

  // The form changes only its own keys, and names the others.
  const masks = { name: 'masks', signal: 'logs', selector: '{}', action: 'mask', patterns: ['step \\d+'] }
  expect((await fetch(api, { method: 'POST', body: JSON.stringify(masks) })).ok).toBe(true)
  await page.reload()
  await button(page.getByRole('group', { name: 'masks' }), 'Edit').click()
  await page.getByText('The form cannot show patterns, and keeps that unchanged.').waitFor()
  const labels = page.getByRole('group', { name: /whose labels/ })
  await button(labels, 'Add a condition').click()
  await labels.getByLabel('Name in condition 1').fill('service_name')
  await labels.getByLabel('Value in condition 1').fill('chatty')
  await page.getByLabel('Fields').fill('password, token')
  await page.getByLabel('email addresses').check()
  expect(await violations(page)).toEqual([])
  await button(page, 'Preview').click()
  await page.getByRole('dialog').getByRole('button', { name: /^Save/ }).click()
  await page.getByRole('dialog').waitFor({ state: 'detached' })
  const { rules } = (await (await fetch(api)).json()) as { rules: object[] }
  const changes = { selector: '{service_name="chatty"}', fields: ['password', 'token'], values: ['email'] }
  expect(rules.at(-1)).toMatchObject({ ...masks, ...changes })
  expectNoErrors(page)
})

test('logs, metrics, a trace and a service are pinned, opened and unpinned on a phone', async () => {
  const { url } = await startFilledServer(['limits_config.max_pinned_size_bytes=10000000'])
  const page = await openPage(`${url}/ui/usage?view=pins`, { viewport: PHONE, bypassCSP: true })
  page.on('dialog', (dialog) => dialog.accept())
  await page.getByText('Nothing is pinned.').waitFor()
  for (const address of [
    'logs?q={service_name="cart"}',
    'metrics?q=max_over_time(queue[$__rate_interval])',
    `traces?id=${TRACE_ID}`,
    'service?name=cart',
  ]) {
    await page.goto(`${url}/ui/${address}`)
    if (/^(logs|traces)/.test(address)) await button(page, 'More actions').click()
    await button(page, 'Pin…').click()
    await page.getByText(/keeps about [1-9]/).waitFor()
    await page.getByRole('textbox', { name: 'Note' }).fill(`outage in ${address.split('?')[0]}`)
    await button(page, 'Pin').click()
    await page.getByText('The data is pinned.').waitFor()
  }
  await page.getByRole('link', { name: 'All pins' }).click()
  await page.getByText('of 10 MB').waitFor()
  expect(await violations(page)).toEqual([])
  expect(await page.locator('.page-body').evaluate((element) => element.scrollWidth)).toBeLessThanOrEqual(PHONE.width)
  const pins = page.getByRole('listitem')
  await button(pins.filter({ hasText: 'outage in metrics' }), 'Unpin').click()
  await expect.poll(() => pins.count()).toBe(3)
  await pins.filter({ hasText: 'outage in logs' }).getByRole('link').click()
  await page.getByText('<b>cart</b> step 19').waitFor()
  expect(page.url()).toMatch(/from=\d+&to=\d+/)
  expectNoErrors(page)
})

test('without a budget, the page names the setting that enables pins', async () => {
  const page = await openPage(`${openShop().url}/ui/logs`)
  await button(page, 'More actions').click()
  await button(page, 'Pin…').click()
  await page.getByRole('dialog').getByText('max_pinned_size_bytes').waitFor()
  expect(await button(page, 'Pin').count()).toBe(0)
  expectNoErrors(page)
})
