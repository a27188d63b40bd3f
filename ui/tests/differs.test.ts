import { expect, test } from 'vitest'
import { expectNoErrors, openPage, openShop } from './harness.ts'

test('the field that sets errors apart comes first, in lines and in spans', async () => {
  const { url, startMs, endMs, incident } = openShop()
  const times = `from=${startMs}&to=${endMs}`
  const page = await openPage(`${url}/ui/logs?${times}&view=differs&q={service_name="payment"}`)
  const fields = page.locator('.fields section')
  const titles = async () => (await fields.locator('h2').allInnerTexts()).map((title) => title.split('\n')[0])
  await fields.first().waitFor()
  const names = await titles()
  expect(names.slice(0, 5)).toContain('card_network')
  expect(names).not.toContain('order')
  expect(names).not.toContain('trace_id')
  const network = fields.filter({ hasText: 'card_network' })
  await network.getByRole('button', { name: 'amex', exact: true }).click()
  await expect
    .poll(() => new URL(page.url()).searchParams.get('q'))
    .toBe('{service_name="payment"} | parse | card_network="amex"')

  // A box around the slow spans of the incident.
  await page.goto(
    `${url}/ui/traces?${times}&view=differs&box=${incident.startMs}_${incident.endMs}_1_0&q={ resource.service.name = "payment" }`,
  )
  await fields.first().waitFor()
  const spans = await titles()
  expect(spans.slice(0, 4)).toContain('card.network')
  await fields.filter({ hasText: 'card.network' }).getByRole('button', { name: 'amex', exact: true }).click()
  await expect.poll(() => new URL(page.url()).searchParams.get('q')).toContain('span.card.network = "amex"')
  expectNoErrors(page)
})
