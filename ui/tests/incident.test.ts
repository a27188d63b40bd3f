import { expect, test } from 'vitest'
import { expectNoErrors, openPage, openShop } from './harness.ts'

test('from a red number to the line, the trace, its slowest span, and back', async () => {
  const { url, startMs, endMs } = openShop()
  const page = await openPage(`${url}/ui/home?from=${startMs}&to=${endMs}`)
  const addresses: string[] = []
  const step = async (name: RegExp) => {
    await expect.poll(() => page.url()).toMatch(name)
    addresses.push(page.url())
    expect(page.url()).toContain(`from=${startMs}`)
  }
  // The table of errors names the service, too.
  const row = page.getByRole('row', { name: /^payment [\d.]+\/s/ })
  await row.waitFor()
  const first = page.getByRole('row').nth(1)
  expect(await first.innerText()).toMatch(/payment|checkout/)
  await step(/home/)
  await row.getByRole('link', { name: /%/ }).last().click()
  await step(/logs.*payment.*error/)
  await page.getByRole('grid', { name: 'Log lines' }).getByText('charge failed').first().click()
  await page.getByRole('complementary', { name: 'Line' }).waitFor()
  await page.getByRole('link', { name: 'Trace', exact: true }).click()
  await expect.poll(() => page.url()).toMatch(/traces.*id=[0-9a-f]{32}.*span=[0-9a-f]{16}/)
  // The address names the span of the line, so that it is chosen.
  const span = page.getByRole('complementary', { name: 'Span' })
  await span.getByText('charge failed: amex did not answer').first().waitFor()
  await page.getByText(/payment\s+([6-9]\d|100) %/).waitFor()
  await span.getByRole('link', { name: 'Logs' }).click()
  await page.getByRole('grid', { name: 'Log lines' }).getByText('charge failed').first().waitFor()
  for (let back = 0; back < 3; back += 1) await page.goBack()
  await expect.poll(() => page.url()).toBe(addresses[0])
  await row.waitFor()
  expectNoErrors(page)
})
