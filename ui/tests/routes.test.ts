import { mkdtempSync, writeFileSync } from 'node:fs'
import { createServer, type AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { expectNoErrors, openPage, startServer } from './harness.ts'

/** A service that gets notifications, and answers each with a word of thanks. */
async function startReceiver(): Promise<{ url: string; requests: string[] }> {
  const requests: string[] = []
  const server = createServer((socket) => {
    let text = ''
    socket.on('data', (data) => {
      text += data.toString()
      const [head = '', body] = text.split(/\r\n\r\n([^]*)/)
      const length = Number(/content-length: (\d+)/i.exec(head)?.[1])
      if (body === undefined || Buffer.byteLength(body) < length) return
      requests.push(text)
      const status = head.includes('/broken') ? '400 Bad Request' : '200 OK'
      socket.end(`HTTP/1.1 ${status}\r\nContent-Length: 6\r\nConnection: close\r\n\r\nthanks`)
    })
    socket.on('error', () => {})
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void server.close())
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, requests }
}

const configOf = (url: string) => `# Who is told at night.
route:
  receiver: team
  group_by: [alertname]
  routes:
    - matchers: [severity="page"]
      receiver: pager
      mute_time_intervals: [never]
time_intervals:
  - name: never
    time_intervals: [{years: ['1999']}]
receivers:
  - name: team
    webhook_configs: [{url: '${url}/hidden-team'}]
  - name: pager
    webhook_configs:
      - url: ${url}/hidden-pager
      - url: ${url}/broken
`

test('routes and receivers are shown, tested and changed, and their secrets stay', async () => {
  const server = await startServer(['alertmanager.enable_api=true'])
  const receiver = await startReceiver()
  const headers = { 'Content-Type': 'application/yaml', Accept: 'application/yaml' }
  const body = JSON.stringify({ alertmanager_config: configOf(receiver.url) })
  expect((await fetch(`${server.url}/api/v1/alerts`, { method: 'POST', headers, body })).status).toBe(201)

  const page = await openPage(`${server.url}/ui/alerts?view=receivers`)
  page.on('dialog', (dialog) => void dialog.accept())
  const text = page.getByLabel('Configuration as YAML')
  await expect.poll(() => text.inputValue()).toContain('- url: <secret 2>')
  expect(await text.inputValue()).not.toContain('hidden')
  await page.getByRole('button', { name: 'Send a test to pager' }).click()
  await page.getByText('✓ status 200: thanks').waitFor()
  await page.getByText('✗ the service rejects the notification: status 400: thanks').waitFor()
  expect(receiver.requests.filter((request) => request.includes('TestAlert'))).toHaveLength(2)

  await page.getByRole('button', { name: 'Routes', exact: true }).click()
  const way = page.getByRole('status').filter({ hasText: 'The alert goes to' })
  await page.getByLabel('Where does an alert go?').fill('severity=page')
  await expect.poll(() => way.innerText()).toContain('pager')
  const labels = { alertname: 'DiskFull', severity: 'warning' }
  await fetch(`${server.url}/alertmanager/api/v2/alerts`, { method: 'POST', body: JSON.stringify([{ labels }]) })
  await page.reload()
  await page.getByRole('button', { name: 'Choose a firing alert' }).click()
  await page.getByRole('button', { name: 'alertname=DiskFull, severity=warning' }).click()
  await expect.poll(() => way.innerText()).toContain('team')

  // The list has what came back, and the way of one alert leads to it.
  await page.getByRole('button', { name: 'Notifications', exact: true }).click()
  await page.getByText('No notifications in the last 30 days.').waitFor()
  await page.getByLabel('Matchers').fill('')
  await page.getByText('✗ the service rejects the notification: status 400: thanks').waitFor()
  await page.getByRole('button', { name: 'Routes', exact: true }).click()
  await page.getByLabel('Where does an alert go?').fill('severity=warning')

  // A mistake is named, and nothing is saved. Without it the way of the alert changes at once.
  const shown = await text.inputValue()
  await text.fill(shown.replace('receiver: pager', 'receiver: nobody'))
  await page.getByText('undefined receiver "nobody" used in route').waitFor()
  expect(await page.getByRole('button', { name: 'Save', exact: true }).isDisabled()).toBe(true)
  await text.fill(shown.replace('severity="page"', 'severity=~"page|warning"'))
  await expect.poll(() => way.innerText()).toContain('pager')
  await page.getByRole('button', { name: 'Save', exact: true }).click()
  await page.getByText('Saved.').waitFor()
  const stored = await (await fetch(`${server.url}/api/v1/alerts`, { headers })).text()
  for (const kept of ['hidden-team', 'hidden-pager', 'Who is told at night', 'page|warning'])
    expect(stored).toContain(kept)

  // The form adds a route before the other one, and changes that one without touching the rest.
  const dialog = page.getByRole('dialog')
  await page.getByRole('button', { name: 'Add a route below all alerts' }).click()
  await dialog.getByLabel('Name in condition 1').fill('severity')
  await dialog.getByLabel('Value in condition 1').fill('warning')
  await dialog.getByLabel('Receiver').selectOption('team')
  await dialog.getByRole('button', { name: 'Save' }).click()
  await expect.poll(() => way.innerText()).toContain('team')
  await page.getByRole('button', { name: 'Edit the route of severity=~' }).click()
  await dialog.getByLabel('Position').selectOption('1 of 2')
  await dialog.getByLabel('Repeat interval').fill('1h')
  await dialog.getByRole('button', { name: 'Save' }).click()
  await expect.poll(() => way.innerText()).toContain('pager')
  await page.getByText(/repeat interval 1h\s+· muted during never/).waitFor()
  expect(await (await fetch(`${server.url}/api/v1/alerts`, { headers })).text()).toMatch(/at night[^]*hidden-pager/)

  // A rule that names a receiver gets a route to it, before all others.
  await page.goto(`${server.url}/ui/alerts?view=all&new=1&q=vector(1)`)
  await dialog.getByLabel('Name', { exact: true }).fill('Chosen')
  await dialog.getByLabel('Receiver', { exact: true }).selectOption('team')
  await dialog.getByRole('button', { name: 'Save' }).click()
  await page.getByRole('region', { name: 'Rule Chosen' }).getByText('Notifications go to team.').waitFor()
  await page.goto(`${server.url}/ui/alerts?view=routes`)
  await page.getByRole('button', { name: 'Add a route below all alerts' }).click()
  expect(await dialog.getByLabel('Position').inputValue(), 'a new route goes behind it').toBe('1')
  await dialog.getByRole('button', { name: 'Cancel' }).click()

  await page.getByRole('button', { name: 'Reset to default' }).click()
  await page.getByText('This configuration comes from the server’s settings.').waitFor()
  expectNoErrors(page)
})

test('a configuration from a file can be read and copied, without its secrets', async () => {
  const file = join(mkdtempSync(join(tmpdir(), 'routes-')), 'alertmanager.yml')
  writeFileSync(file, configOf('http://127.0.0.1:9'))
  const server = await startServer([`alertmanager.fallback_config_file=${file}`])
  const page = await openPage(`${server.url}/ui/alerts?view=routes`)
  const text = page.getByLabel('Configuration as YAML')
  await expect.poll(() => text.inputValue()).toContain('- url: <secret 2>')
  expect(await text.inputValue()).not.toMatch(/hidden|at night/)
  expect(await text.isEditable()).toBe(false)
  await page.getByText(`This configuration comes from the file ${file}`).waitFor()
  await page.getByRole('button', { name: 'Copy', exact: true }).click()
  await page.getByText('Copied.').waitFor()
  expect(await page.getByRole('button', { name: 'Edit a copy' }).count()).toBe(0)
  await page.getByRole('button', { name: 'Edit the route of all alerts' }).click()
  await page
    .getByRole('dialog')
    .getByText(/alertmanager\.enable_api/)
    .waitFor()
  expect(await page.getByRole('button', { name: 'Save', exact: true }).isDisabled()).toBe(true)
  expectNoErrors(page)
})
