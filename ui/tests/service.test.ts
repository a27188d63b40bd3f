import { expect, test } from 'vitest'
import { slowDatabase } from '../shop/incidents.ts'
import { pushSystem } from '../shop/otlp.ts'
import { expectNoErrors, openPage, rangeBefore, startServer, thisMinute } from './harness.ts'

test('the page of a service has its routes, calls and statements, also for spans that arrived late', async () => {
  const { url } = await startServer(['limits_config.metrics_generator_ingestion_time_range_slack=30s'])
  const endMs = thisMinute()
  await pushSystem(url, slowDatabase.make(endMs))
  const page = await openPage(`${url}/ui/service?name=inventory&${rangeBefore(endMs)}`)
  const section = (name: string) => page.getByRole('region', { name, exact: true })
  const text = (name: string) => expect.poll(async () => (await section(name).innerText()).replace(/\s+/g, ' '))

  await section('Overview').getByRole('img', { name: 'Failed requests' }).waitFor()
  await section('Now').locator('.finding').waitFor()
  const top = async (name: string) => (await section(name).boundingBox())?.y ?? NaN
  expect(await top('Overview')).toBeLessThan(await top('Now'))
  await text('Now').toContain('SELECT stock')
  // Three of ten requests to the market, which gets one a second, are orders.
  await text('Routes').toMatch(/reserve 0\.[23]\d?\/s 0 % [\d.]+ ms [\d.]+ s [\d.]+ s/)
  await text('Callers').toMatch(/checkout ≈ 0\.[23]\d?\/s/)
  await text('Dependencies').toMatch(/postgresql database ≈ 0\.[23]\d?\/s/)
  await text('Slow statements').toMatch(/SELECT amount FROM stock WHERE item = \$1 [\d,]+ [\d.]+ s/)
  await section('Routes').getByRole('link', { name: 'reserve' }).click()
  await page.getByRole('heading', { name: 'Route reserve' }).waitFor()

  // On the page of an affected service, the same finding is folded.
  await section('Callers').getByRole('link', { name: 'checkout', exact: true }).click()
  const details = section('Now').getByRole('button', { name: 'Details' })
  await details.waitFor()
  await text('Now').not.toContain('SELECT stock')
  await details.click()
  await text('Now').toContain('SELECT stock')

  await page.goto(`${url}/ui/service?name=payment&${rangeBefore(endMs)}`)
  await section('Dependencies').getByRole('link', { name: 'api.bank.example' }).click()
  await page.getByRole('heading', { name: 'api.bank.example' }).waitFor()
  await text('Callers').toContain('payment')
  expectNoErrors(page)
})
