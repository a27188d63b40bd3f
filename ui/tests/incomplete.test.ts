import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { expectNoErrors, openPage, pushText, startServer } from './harness.ts'

test('a notice says that a block is missing, until its data leaves the page', async () => {
  const server = await startServer()
  const nowMs = Date.now()
  await pushText(server.url, { service_name: 'shop' }, [[nowMs - 1_800_000, 'a lost line']])
  await fetch(`${server.url}/flush`, { method: 'POST' })
  await server.end()
  const files = readdirSync(server.data, { recursive: true, encoding: 'utf8' })
  const blocks = files.filter((name) => name.endsWith('.block'))
  expect(blocks).toHaveLength(1)
  for (const name of blocks) rmSync(join(server.data, name))
  await server.start()
  await pushText(server.url, { service_name: 'shop' }, [[nowMs, 'a new line']])

  const page = await openPage(`${server.url}/ui/logs?q=${encodeURIComponent('{service_name="shop"}')}`)
  const notice = page.getByRole('status').filter({ hasText: 'Results may be incomplete' })
  await page.getByText('a new line').waitFor()
  await expect.poll(() => notice.textContent()).toContain('is damaged or was deleted')

  await page.getByRole('link', { name: 'Metrics', exact: true }).click()
  await notice.waitFor({ state: 'detached' })
  expectNoErrors(page)
})
