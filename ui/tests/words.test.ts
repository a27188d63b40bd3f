import { expect, test } from 'vitest'
import { expectNoErrors, openPage, openShop } from './harness.ts'

test('words and clicks become a query that another tab shows, too', async () => {
  const { url, data, startMs, endMs } = openShop()
  const page = await openPage(`${url}/ui/logs?from=${startMs}&to=${endMs}`)
  const query = () => new URL(page.url()).searchParams.get('q')
  const total = page.locator('footer [role=status]')
  const expected = (matches: (text: string, service: string) => boolean) =>
    `${data.lines.filter((line) => matches(line.text.toLowerCase(), line.service)).length.toLocaleString('en')} lines`
  await page.locator('[data-editor=ready]').waitFor()
  await page.keyboard.press('q')
  await page.keyboard.type('timeout')
  await page.keyboard.press('Enter')
  await expect.poll(query).toBe('{service_name=~".+"} | search "timeout"')
  await expect.poll(() => total.innerText()).toBe(expected((text) => text.includes('timeout')))
  await page.getByRole('button', { name: 'Keep only payment' }).click()
  await expect.poll(query).toBe('{service_name="payment"} | search "timeout"')
  await page.keyboard.press('q')
  await page.keyboard.press('Control+a')
  await page.keyboard.insertText('{service_name="payment"}')
  await page.keyboard.press('Control+Enter')
  await expect.poll(() => total.innerText()).toBe(expected((_text, service) => service === 'payment'))
  await page.getByRole('button', { name: 'Drop info' }).click()
  await expect.poll(query).toBe('{service_name="payment"} | detected_level!="info"')
  await expect
    .poll(() => total.innerText())
    .toBe(expected((text, service) => service === 'payment' && !text.includes('"info"')))
  // The histogram has a query of its own, and is drawn again when that ends.
  const chart = page.locator('figure:not(.waiting) .u-over').first()
  await expect.poll(() => chart.boundingBox()).not.toBeNull()
  const area = await chart.boundingBox()
  if (!area) throw new Error('there is no chart')
  await page.mouse.move(area.x + area.width / 2, area.y + 40)
  await page.mouse.down()
  await page.mouse.move(area.x + area.width - 10, area.y + 40, { steps: 4 })
  await page.mouse.up()
  await expect.poll(() => Number(new URL(page.url()).searchParams.get('from'))).toBeGreaterThan(startMs + 1_000_000)
  const lines = async (of: typeof page) => {
    await of.getByRole('grid', { name: 'Log lines' }).getByRole('row').first().waitFor()
    return (await of.getByRole('grid', { name: 'Log lines' }).getByRole('row').allInnerTexts()).slice(0, 5)
  }
  const before = await lines(page)
  const other = await openPage(page.url())
  expect(await lines(other)).toEqual(before)
  await page.reload()
  expect(await lines(page)).toEqual(before)
  expectNoErrors(other)
  expectNoErrors(page)
})
