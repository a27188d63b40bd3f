// People who use a screen reader, a keyboard, or see little: every page passes the rules of WCAG AA in both colour schemes.

import { expect, test } from 'vitest'
import { violations } from './axe.ts'
import { expectNoErrors, firstErrorId, openPage, openShop } from './harness.ts'

test.each(['light', 'dark'] as const)('every page is accessible in %s', async (colorScheme) => {
  const { url, data, startMs, endMs } = openShop()
  const times = `from=${startMs}&to=${endMs}`
  const slow = data.spans.find((span) => span.service === 'payment' && span.error !== '')
  const error = data.lines.find((line) => line.text.includes('charge failed'))
  const places = [
    `home?${times}`,
    `service?${times}&name=payment`,
    `errors?${times}`,
    `errors?${times}&id=${await firstErrorId(url, startMs, endMs)}`,
    `logs?${times}`,
    `logs?${times}&q={service_name="payment"}&open=${Math.round((error?.ms ?? 0) * 1000)}000`,
    `logs?${times}&view=patterns`,
    `logs?${times}&view=differs`,
    `metrics?${times}`,
    `metrics?${times}&q=sum by (job) (rate(http_server_request_duration_seconds_count[1m]))`,
    `traces?${times}`,
    `traces?${times}&id=${slow?.traceId}&span=${slow?.id}`,
    `timeline?${times}&q=${/"order":(\d+)/.exec(error?.text ?? '')?.[1]}`,
    'kubernetes',
    'boards',
    'alerts',
    'alerts?new=1',
    'alerts?view=routes&labels=severity=page',
    'alerts?view=receivers',
    'alerts?view=notifications',
    'alerts?view=noise',
    'alerts?view=on-call',
    'slos',
    'alerts?view=acknowledge',
    'targets',
    'usage',
    'server',
    'server?view=agents',
    'server?view=queries',
    'server?view=space',
  ]
  // The policy of the page lets no other program run, so the checker needs a page without it.
  const page = await openPage(`${url}/ui/home?${times}`, { colorScheme, bypassCSP: true })
  const found: string[] = []
  for (const place of places) {
    await page.goto(`${url}/ui/${place}`)
    await page.waitForLoadState('networkidle')
    found.push(...(await violations(page)).map((text) => `${place.replace(`${times}&`, '')}: ${text}`))
  }
  expect(found).toEqual([])
  expectNoErrors(page)
})

test('the keyboard alone leads from the first page to a line and its trace', async () => {
  const { url, startMs, endMs } = openShop()
  const page = await openPage(`${url}/ui/home?from=${startMs}&to=${endMs}`)
  const link = page.getByRole('link', { name: 'Errors of payment' }).first()
  await link.waitFor()
  await page.keyboard.press('Tab')
  await page.keyboard.press('Enter')
  for (let steps = 0; steps < 5 && !(await link.evaluate((one) => one === document.activeElement)); steps += 1) {
    await page.keyboard.press('Tab')
  }
  await page.keyboard.press('Enter')
  const row = page.locator('.line').first()
  await row.waitFor()
  await page.keyboard.press('j')
  await page.keyboard.press('Enter')
  await page.getByRole('complementary', { name: 'Line' }).waitFor()
  await page.keyboard.press('x')
  await page.getByRole('treegrid').or(page.getByRole('tree')).or(page.getByRole('grid')).first().waitFor()
  expect(new URL(page.url()).pathname).toBe('/ui/traces')
  expect(new URL(page.url()).searchParams.get('id')).toMatch(/^[0-9a-f]{32}$/)
  expectNoErrors(page)
})
