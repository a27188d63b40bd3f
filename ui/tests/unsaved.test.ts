import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { expectNoErrors, openPage, startServer } from './harness.ts'

test('edits of a dashboard outlive a visit to another page', async () => {
  const server = await startServer()
  const put = await fetch(`${server.url}/trefoil/api/v1/documents/dashboard/shop`, {
    method: 'PUT',
    body: JSON.stringify({ title: 'Shop', panels: [] }),
  })
  expect(put.status).toBe(204)
  const page = await openPage(`${server.url}/ui/dashboards?dashboard=shop`)
  await page.getByRole('button', { name: 'Edit' }).click()
  await page.getByLabel('Title').fill('Shop and more')
  await page.getByLabel('Title').blur()
  await page.getByRole('link', { name: 'Logs' }).click()
  await page.getByRole('heading', { name: 'Logs', level: 1 }).waitFor()
  await page.goBack()
  await expect.poll(() => page.getByLabel('Title').inputValue()).toBe('Shop and more')
  await page.getByRole('button', { name: 'Save', exact: true }).click()
  await page.getByRole('heading', { name: 'Shop and more' }).waitFor()
  const stored = await fetch(`${server.url}/trefoil/api/v1/documents/dashboard/shop`)
  expect(await stored.json()).toMatchObject({ title: 'Shop and more' })
  expectNoErrors(page)
})

test('a dashboard from a file of the server is changed as a copy', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'boards-'))
  writeFileSync(join(directory, 'node.json'), JSON.stringify({ title: 'Node', panels: [] }))
  const server = await startServer([`trefoil.dashboards_directory=${directory}`])
  const page = await openPage(`${server.url}/ui/dashboards`)
  await page.getByRole('link', { name: 'Node' }).click()
  await page.getByRole('button', { name: 'Save a copy' }).click()
  await expect.poll(() => page.getByLabel('Title').inputValue()).toBe('Node (copy)')
  await page.getByRole('button', { name: 'Save', exact: true }).click()
  await page.getByRole('link', { name: 'All dashboards' }).click()
  for (const title of ['Node', 'Node (copy)']) await page.getByRole('link', { name: title, exact: true }).waitFor()
  expectNoErrors(page)
})
