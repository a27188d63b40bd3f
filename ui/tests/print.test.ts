import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { expectNoErrors, openPage, savedBytes, startServer, visitedPages } from './harness.ts'
import { CHROMIUM } from './server.ts'

/** Panels, of which the last lies far below the first screen. */
const panels = [0, 1, 2, 3, 4].map((at) => ({
  id: at + 1,
  type: at === 0 ? 'timeseries' : 'stat',
  title: `Panel ${at}`,
  gridPos: { x: 0, y: at * 10, w: 24, h: 10 },
  targets: [{ refId: 'A', expr: `vector(${70 + at})` }],
}))

async function put(url: string, body: object, method = 'PUT'): Promise<void> {
  const headers = { 'Content-Type': 'application/yaml' }
  expect((await fetch(url, { method, headers, body: JSON.stringify(body) })).ok).toBe(true)
}

/** A time of day that is not due while a scene runs. */
const anHourAgo = () => new Date(Date.now() - 3_600_000).toISOString().slice(11, 16)

/** Width and height of a PNG. */
function sizeOf(png: Buffer): [number, number] {
  expect(png.subarray(1, 4).toString()).toBe('PNG')
  return [png.readUInt32BE(16), png.readUInt32BE(20)]
}

function attachment(mail: string, name: string): Buffer {
  return Buffer.from(mail.split(`filename="${name}"`)[1]?.split('\r\n\r\n')[1]?.split('--')[0] ?? '', 'base64')
}

/** A mail server that takes everything. Returns its port and the mails. */
async function mailServer(): Promise<[number, string[]]> {
  const mails: string[] = []
  const server = createServer((socket) => {
    let [text, isContent] = ['', false]
    socket.on('error', () => undefined).write('220 ready\r\n')
    socket.on('data', (data) => {
      text += data.toString()
      if (!text.endsWith(isContent ? '\r\n.\r\n' : '\r\n')) return
      if (isContent) mails.push(text)
      isContent = text === 'DATA\r\n'
      socket.write(isContent ? '354 go on\r\n' : text === 'QUIT\r\n' ? '221 bye\r\n' : '250 ok\r\n')
      text = ''
    })
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void server.close())
  return [(server.address() as AddressInfo).port, mails]
}

test('a dashboard is printed whole, in its time zone, and a panel is saved as a picture', async () => {
  const server = await startServer()
  const table = {
    type: 'table',
    title: 'Folded',
    gridPos: { x: 0, y: 201, w: 24, h: 3 },
    maxDataPoints: 30,
    targets: [{ expr: 'vector(1)' }],
  }
  const row = { type: 'row', collapsed: true, gridPos: { x: 0, y: 200, w: 24, h: 1 }, panels: [table] }
  await put(`${server.url}/trefoil/api/v1/documents/dashboard/shop`, {
    title: 'Shop',
    timezone: 'utc',
    panels: [...panels, row],
  })
  const page = await openPage(`${server.url}/ui/dashboards?dashboard=shop`, { timezoneId: 'Asia/Tokyo' })
  await page.waitForURL(/tz=utc/)
  const first = page.getByRole('region', { name: 'Panel 0' })
  await first.locator('canvas').waitFor()
  await first.hover()
  await first.getByRole('button', { name: 'More: Panel 0' }).click()
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    page.getByRole('button', { name: 'Save as PNG' }).click(),
  ])
  expect(sizeOf(await savedBytes(download))[0]).toBeGreaterThan(2000)

  await page.evaluate(() => {
    window.print = () => {
      const { scrollHeight = NaN, clientHeight = 0 } = document.querySelector('[aria-label=Folded] .scroller') ?? {}
      document.body.dataset.printed = `${document.body.innerText} cut off: ${scrollHeight - clientHeight}`
    }
  })
  await page.getByRole('button', { name: 'More actions' }).click()
  await page.getByRole('button', { name: 'Print or PDF' }).click()
  const printed = await page.locator('body[data-printed]').getAttribute('data-printed')
  expect(printed).toMatch(/Panel 4\s+74/)
  expect(printed).toMatch(/Folded[^]* cut off: 0$/)
  expect(printed).not.toContain('Traces')
  await page.getByRole('link', { name: 'Traces' }).waitFor()
  expectNoErrors(page)
})

test('a dashboard is sent by mail at its time, and when somebody asks', async () => {
  // The server opens the page, in a browser of its own.
  visitedPages.add('dashboards')
  const [port, mails] = await mailServer()
  const at = new Date(Date.now() + 95_000).toISOString().slice(11, 16)
  const reports = ['shop', 'missing'].map((dashboard) => ({
    dashboard,
    receiver: 'anna',
    at: dashboard === 'shop' ? at : anHourAgo(),
  }))
  const server = await startServer([
    'alertmanager.enable_api=true',
    `reports.chromium=${CHROMIUM}`,
    `reports.dashboards=${JSON.stringify(reports)}`,
  ])
  await put(`${server.url}/trefoil/api/v1/documents/dashboard/shop`, { title: 'Shop', panels })
  const mail = { to: 'anna@example.org', from: 'a@example.org', smarthost: `127.0.0.1:${port}`, require_tls: false }
  const config = { route: { receiver: 'anna' }, receivers: [{ name: 'anna', email_configs: [mail] }] }
  await put(`${server.url}/api/v1/alerts`, { alertmanager_config: JSON.stringify(config) }, 'POST')

  const refused = await fetch(`${server.url}/trefoil/api/v1/reports/missing`, { method: 'POST' })
  expect(await refused.text()).toContain('cannot be shown')
  const answer = await fetch(`${server.url}/trefoil/api/v1/reports/shop`, { method: 'POST' })
  expect(await answer.text()).toContain('"receiver":"anna"')
  await expect.poll(() => mails.length, { timeout: 200_000 }).toBe(2)
  for (const text of mails) {
    expect(text).toContain('Subject: Shop\r\n')
    expect(sizeOf(attachment(text, 'shop.png'))[1]).toBeGreaterThan(1800)
    expect(attachment(text, 'shop.pdf').subarray(0, 5).toString()).toBe('%PDF-')
  }
})

test('with sign-in, each report shows what the token of its receiver may read', async () => {
  // The server opens the page, in a browser of its own.
  visitedPages.add('dashboards')
  const [port, mails] = await mailServer()
  const tokens = mkdtempSync(join(tmpdir(), 'trefoil-reports-'))
  onTestFinished(() => {
    rmSync(tokens, { recursive: true })
  })
  const selectors = { shop: ['{namespace="shop"}'], platform: [] }
  const bindings = [
    { role: 'admin', users: ['proxy:admin'], tenants: ['*'] },
    { role: 'editor', users: ['proxy:shop-editor'], selectors: selectors.shop },
  ]
  const names = Object.keys(selectors)
  const server = await startServer([
    'alertmanager.enable_api=true',
    'trefoil.sign_in.proxy.trusted_networks=127.0.0.1/32',
    `trefoil.role_bindings=${JSON.stringify(bindings)}`,
    `reports.chromium=${CHROMIUM}`,
    `reports.token_file=${tokens}`,
    `reports.dashboards=${JSON.stringify(names.map((receiver) => ({ dashboard: 'teams', receiver, at: anHourAgo() })))}`,
  ])
  async function send(user: string, path: string, body: object, method = 'POST'): Promise<string> {
    const headers = { 'Content-Type': 'application/json', 'X-WEBAUTH-USER': user }
    const answer = await fetch(server.url + path, { method, headers, body: JSON.stringify(body) })
    const text = await answer.text()
    expect(answer.ok, text).toBe(true)
    return text
  }
  for (const [name, own] of Object.entries(selectors)) {
    const text = await send('admin', '/trefoil/api/v1/tokens', {
      name,
      tenants: ['fake'],
      permissions: ['read'],
      selectors: own,
    })
    writeFileSync(join(tokens, name), (JSON.parse(text) as { token: string }).token)
  }
  const values = [[`${Date.now() - 60_000}000000`, 'started']]
  await send('admin', '/loki/api/v1/push', {
    streams: ['shop', 'bank'].map((namespace) => ({ stream: { namespace }, values })),
  })
  // The panel is repeated for each visible namespace, so the height of the picture tells their number.
  const variable = {
    name: 'team',
    type: 'query',
    datasource: { type: 'loki' },
    query: 'label_values(namespace)',
    includeAll: true,
    current: { value: '$__all' },
  }
  const board = {
    title: 'Teams',
    templating: { list: [variable] },
    panels: [{ ...panels[1], repeat: 'team', repeatDirection: 'v' }],
  }
  await send('shop-editor', '/trefoil/api/v1/documents/dashboard/teams', board, 'PUT')
  const mail = { from: 'a@example.org', smarthost: `127.0.0.1:${port}`, require_tls: false }
  const receivers = names.map((name) => ({ name, email_configs: [{ ...mail, to: `${name}@example.org` }] }))
  await send('admin', '/api/v1/alerts', {
    alertmanager_config: JSON.stringify({ route: { receiver: 'shop' }, receivers }),
  })

  await send('admin', '/trefoil/api/v1/reports/teams', {})
  const [shop = 0, platform = 0] = mails.map((text) => sizeOf(attachment(text, 'teams.png'))[1])
  expect(platform - shop).toBeGreaterThan(300)
  expect(JSON.parse(await send('shop-editor', '/trefoil/api/v1/reports/teams', {}))).toMatchObject([
    { receiver: 'shop' },
  ])
})

test('the status names a report without a receiver before it is due', async () => {
  const report = {
    dashboard: 'shop',
    receiver: 'nobody',
    at: anHourAgo(),
  }
  const { url } = await startServer([`reports.chromium=${CHROMIUM}`, `reports.dashboards=${JSON.stringify([report])}`])
  const status = async () => (await fetch(`${url}/cluster/status`)).text()
  await expect.poll(status, { interval: 1000 }).toContain('the Alertmanager lacks its receiver')
})
