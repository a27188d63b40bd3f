import { expect, test } from 'vitest'
import { pushSystem } from '../shop/otlp.ts'
import { Random } from '../shop/random.ts'
import { System } from '../shop/system.ts'
import { expectNoErrors, openPage, startServer } from './harness.ts'

/** Orders of which the lines of the shop and the attributes of its spans name the number. Other services know only the trace. */
function orders(endMs: number) {
  const system = new System(new Random(5), (service) => ({ 'service.name': service }))
  for (let order = 7001; order < 7040; order += 1) {
    const mail = `customer${order}@example.org`
    const pack = { service: 'warehouse', name: 'pack', ownMs: 20, log: ['info', 'parcel is packed'] as const }
    const charge = { service: 'bank', name: 'charge', ownMs: 30, attributes: { 'customer.mail': mail } }
    system.request(
      {
        service: 'shop',
        name: 'order',
        ownMs: 5,
        calls: [{ ...pack, log: [...pack.log] }, charge],
        attributes: { 'order.id': order },
        log: ['info', `order ${order} is placed`],
      },
      endMs - (7050 - order) * 20_000,
    )
  }
  return system.data
}

test('a pasted order number or mail address gives one timeline of all services', async () => {
  const server = await startServer()
  await pushSystem(server.url, orders(Date.now()))
  const page = await openPage(`${server.url}/ui/home`)
  const rows = page.locator('.timeline li')
  const follow = async (text: string, order: number) => {
    await page.keyboard.press('Control+k')
    await page.getByRole('combobox', { name: 'Search or jump' }).fill(text)
    await page.keyboard.press('Enter')
    await expect.poll(() => new URL(page.url()).searchParams.get('q')).toBe(text)
    // The rows of the search before stay until those of this one are there.
    const texts = async () => (await rows.allInnerTexts()).map((row) => row.replace(/\s+/g, ' '))
    await expect.poll(texts).toContainEqual(expect.stringContaining(`order ${order} is placed`))
    return texts()
  }
  await page.getByRole('row', { name: /warehouse/ }).waitFor()

  const ofOrder = (await follow('7017', 7017)).join('\n')
  expect(ofOrder).toMatch(/shop line order 7017 is placed/)
  expect(ofOrder).toMatch(/warehouse line parcel is packed/)
  expect(ofOrder).toMatch(/bank span charge/)
  expect(ofOrder).not.toMatch(/order 70(?!17)\d\d/)

  const ofCustomer = (await follow('customer7023@example.org', 7023)).join('\n')
  expect(ofCustomer).toMatch(/shop line order 7023 is placed/)
  expect(ofCustomer).toMatch(/warehouse line parcel is packed/)

  await rows.filter({ hasText: 'charge' }).last().click()
  await expect.poll(() => page.url()).toMatch(/traces.*id=[0-9a-f]{32}/)

  const paste = async (text: string) => {
    await page.keyboard.press('Control+k')
    await page.getByRole('combobox', { name: 'Search or jump' }).fill(text)
    await page.keyboard.press('Enter')
  }
  const traceId = new URL(page.url()).searchParams.get('id')
  const requestId = '9c2e41d8b60577f3a9c2e41d8b60577f'
  await paste(`${requestId}.`)
  await expect.poll(() => page.url()).toMatch(new RegExp(`logs.*${requestId}`))
  await paste(`${traceId}`)
  await expect.poll(() => page.url()).toMatch(new RegExp(`traces.*id=${traceId}`))
  expectNoErrors(page)
})
