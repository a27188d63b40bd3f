import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { pushSpans } from '../shop/push.ts'
import { makeShop } from '../shop/shop.ts'
import { violations } from './axe.ts'
import { expectNoErrors, openPage, pushText, rangeBefore, savedText, startServer, thisMinute } from './harness.ts'
import { button, countClicks } from './journey.ts'
import { BINARY } from './server.ts'

const GRAFANA = { 'User-Agent': 'Grafana/12.0.0' }
const DRILLDOWN = { ...GRAFANA, 'X-Query-Tags': 'Source=grafana-lokiexplore-app' }
const ROUTES = ['cart', 'items', 'login', 'orders', 'pay', 'search', 'users']

/** Ten requests of each route, of which one fails. Later routes are slower. */
async function startNginx(): Promise<string> {
  const { url } = await startServer()
  const startMs = thisMinute() - 600_000
  const lines = Array.from({ length: 70 }, (_, at): [number, string] => [
    startMs + at * 5000,
    `192.0.2.1 - - [04/Jan/2027:09:01:45 +0000] "GET /${ROUTES[at % 7]}/${at}?page=2 HTTP/1.1" ${at < 7 ? 503 : 200} 12 "-" "curl/8.5" 0.${(at % 7) + 1}00`,
  ])
  await pushText(url, { service_name: 'nginx' }, lines)
  return url
}

const trefoil = (url: string, ...args: string[]) => promisify(execFile)(BINARY, [...args, '--addr', url])

test('the five slowest routes of a plain nginx log take at most five clicks', async () => {
  const page = await openPage(`${await startNginx()}/ui/logs`, { bypassCSP: true })
  const clicks = await countClicks(page)
  await page.getByRole('button', { name: /^duration_s \d/ }).click()
  await page.getByRole('img', { name: 'Percentiles of duration_s over time' }).waitFor()
  expect(await violations(page)).toEqual([])
  await button(page, 'Highest duration_s by route').click()
  const rows = page.getByRole('table', { name: 'Statistics' }).locator('tbody tr')
  await expect
    .poll(async () => (await rows.allInnerTexts()).slice(0, 5).map((row) => row.split(/\s+/).slice(0, 3).join(' ')))
    .toEqual(['users', 'search', 'pay', 'orders', 'login'].map((name, at) => `/${name}/{id} ${700 - 100 * at} ms`))
  expect(await clicks()).toBeLessThanOrEqual(5)
  expect(await page.getByRole('link', { name: 'Alert when…' }).count()).toBe(0)
  await button(rows.first(), 'lines').click()
  await expect.poll(() => page.getByRole('grid', { name: 'Log lines' }).getAttribute('aria-rowcount')).toBe('10')
  expectNoErrors(page)
})

test('an access log has levels, its errors are counted as bars, and its columns reach a dashboard', async () => {
  const url = await startNginx()
  const page = await openPage(`${url}/ui/logs`)
  const rows = page.getByRole('grid', { name: 'Log lines' }).getByRole('row')
  const firstRow = async () => (await rows.first().innerText()).replace(/\s*[\d:]{8}\.\d+/, '').replace(/\s+/g, ' ')
  await expect
    .poll(firstRow)
    .toBe('INFO GET /users/69?page=2 200 duration_s=0.700 client=192.0.2.1 bytes=12 user_agent=curl/8.5')
  await expect
    .poll(() => page.getByRole('list', { name: 'Levels in the chart' }).getByRole('listitem').allInnerTexts())
    .toEqual(['error', 'info'])
  await page.getByRole('button', { name: /^Keep only error 7$/ }).click()
  await expect.poll(() => rows.count()).toBe(7)

  await button(page, 'Show route as a column').click()
  for (const name of ['More actions', 'Only columns']) await button(page, name).click()
  await expect.poll(firstRow).toBe('ERROR /users/{id}')
  const view = page.url()
  for (const name of ['More actions', 'Add to dashboard', 'Create a dashboard']) await button(page, name).click()
  await page.getByRole('link', { name: 'Added. Open the dashboard' }).click()
  await page.getByRole('region', { name: 'Error logs' }).getByRole('row').first().waitFor()
  await expect.poll(firstRow).toBe('ERROR /users/{id}')

  await page.goto(view)
  await page.getByLabel('Show', { exact: true }).selectOption('Number of lines')
  await page.getByRole('row', { name: /^Number of error logs 0 0 \d \S+ 7 / }).waitFor()

  await page.goto(`${url}/ui/logs?live=1&cols=status&q=${encodeURIComponent('{service_name="nginx"}')}`)
  const failed = '192.0.2.1 - - [04/Jan/2027:09:01:45 +0000] "GET /boom HTTP/1.1" 500 12 "-" "curl/8.5"'
  await rows.first().waitFor()
  await pushText(url, { service_name: 'nginx' }, [[Date.now(), failed]])
  await expect.poll(firstRow).toMatch(/^ERROR 500 GET \/boom 500/)
  const download = page.waitForEvent('download')
  for (const name of ['More actions', 'Download as CSV']) await button(page, name).click()
  const [titles, newest] = (await savedText(await download)).split('\n')
  expect(titles).toBe('time,line,status,detected_level,service_name')
  expect(newest).toMatch(/,500,error,nginx$/)
  expectNoErrors(page)
})

test('a typed filter finds the levels of prefixes and of access logs', async () => {
  const url = await startNginx()
  const texts = [
    'E0104 09:01:47.819000       1 pods.go:330] no info about the pod',
    '2027-01-04 09:01:47.819 UTC [26] LOG:  statement: SELECT error FROM jobs',
    'Jan 04, 2027 9:16:13 AM Payments charge\nSEVERE: declined\n\tat Payments.charge',
  ]
  await pushText(
    url,
    { service_name: 'others' },
    texts.map((text, at) => [thisMinute() - 60_000 - at, text]),
  )
  const q = '{service_name=~".+"} | detected_level="error"'
  const page = await openPage(`${url}/ui/logs?${new URLSearchParams({ q })}`)
  const messages = page.getByRole('grid', { name: 'Log lines' }).locator('.text')
  await expect.poll(() => messages.count()).toBe(2 + 7)
  expect((await messages.allInnerTexts()).slice(0, 3)).toEqual([
    expect.stringMatching(/^no info about the pod/),
    expect.stringMatching(/^declined\W+at Payments/),
    expect.stringMatching(/^GET \/users\/6\?page=2 503/),
  ])
  expectNoErrors(page)
})

test('clicks and typed filters find the lines of a stream before and after it changes its format', async () => {
  const url = await startNginx()
  const texts = [
    '192.0.2.1 - - [04/Jan/2027:09:01:45 +0000] "GET /pay/1 HTTP/1.1" 503 12 "-" "curl/8.5"',
    'level=error method=GET path=/pay/2 status=503',
    '{"level":"error","method":"GET","path":"/pay/3","status":503}',
  ]
  await pushText(
    url,
    { service_name: 'nginx' },
    texts.map((text, at) => [thisMinute() - 60_000 - at, text]),
  )
  const selector = '{service_name="nginx"}'
  const address = (q: string) => `${url}/ui/logs?${new URLSearchParams({ q })}`
  const page = await openPage(address(selector))
  const rows = page.getByRole('grid', { name: 'Log lines' }).getByRole('row')
  const result = async () => [new URL(page.url()).searchParams.get('q'), await rows.count()]
  await page.getByRole('button', { name: /^Keep only error 10$/ }).click()
  await expect.poll(result).toEqual([`${selector} | detected_level="error"`, 10])

  await rows.first().click()
  const detail = page.getByRole('complementary', { name: 'Line' })
  await detail.getByText('route', { exact: true }).hover()
  await button(detail, 'Keep only route /pay/{id}').click()
  await expect.poll(result).toEqual([`${selector} | detected_level="error" | parse | route="/pay/{id}"`, 4])

  await page.goto(address(`${selector} | status >= 500`))
  await button(page, 'Add | parse').click()
  await expect.poll(result).toEqual([`${selector} | parse | status >= 500`, 10])
  expectNoErrors(page)
})

test('a sorted list keeps its total, a ratio divides the sums, and a link keeps the hidden series', async () => {
  const { url } = await startServer()
  const endMs = thisMinute() - 60_000
  // The only request of a quiet step fails, and a mean of the two steps would be 50 %.
  const lines = Array.from({ length: 2000 }, (_, at): [number, string] =>
    at === 0 ? [endMs - 300_000, 'level=error n=0'] : [endMs - 60_500, `level=info n=${at}`],
  )
  await Promise.all(['a', 'b', 'c'].map((host) => pushText(url, { service_name: 'shop', host }, lines)))
  const address = (q: string) => `${url}/ui/logs?${rangeBefore(endMs, 10)}&${new URLSearchParams({ q })}`
  const page = await openPage(address('{host="a"} | logfmt | sort by (n desc)'))
  await page.getByRole('heading', { name: '2,000 lines', exact: true }).waitFor()
  await page.getByText(/^First [\d,]+ loaded$/).waitFor()

  await page.goto(
    address('sum by (host) (count_over_time({service_name="shop"} | detected_level="error" [$__interval]))'),
  )
  await button(page, 'Ratio or formula').click()
  await button(page, 'overall').waitFor()
  const rows = page.locator('tbody tr')
  await expect.poll(() => rows.locator('td:nth-child(5)').allInnerTexts()).toEqual(['0.05 %', '0.05 %', '0.05 %'])

  const shown = () => rows.locator('[aria-pressed=true]').allInnerTexts()
  for (const [modifiers, expected] of [
    [['Shift'], ['a', 'c']],
    [[], ['b']],
    [[], ['a', 'b', 'c']],
  ] as const) {
    await button(rows, 'b').click({ modifiers: [...modifiers] })
    await page.reload()
    await expect.poll(async () => (await shown()).map((name) => name.trim()).sort()).toEqual(expected)
  }
  expectNoErrors(page)
})

test('a share names both of its sides, and a filter can change sides', async () => {
  const { url } = await startServer()
  await pushText(url, { service_name: 'shop' }, [[thisMinute() - 60_000, 'level=error route=/pay']])
  const q = '{service_name="shop"} | detected_level="error" | logfmt | route="/pay"'
  const page = await openPage(`${url}/ui/logs?${new URLSearchParams({ q })}`)
  await button(page, 'Ratio or formula').click()
  await page.getByRole('heading', { name: 'Share of error logs of shop among those with route /pay' }).waitFor()
  for (const name of ['with route /pay', 'with level error'])
    await button(page.getByRole('group', { name: 'Share' }), name).click()
  await page
    .getByRole('heading', { name: 'Share of logs of shop with route /pay among those with level error' })
    .waitFor()
  expectNoErrors(page)
})

test('the server names the stages of a format, and warns of a sort that has no effect', async () => {
  const url = await startNginx()
  const selector = '{service_name="nginx"}'
  const stage = /^route +string +7 +(.*)$/m.exec((await trefoil(url, 'fields', selector)).stdout)?.[1]
  const sorted = await trefoil(url, 'query', `${selector} ${stage} | route="/pay/{id}" | sort by (status)`, '-o', 'raw')
  expect([sorted.stdout.trim().split('\n').length, sorted.stderr.includes('not sorted')]).toEqual([10, false])
  expect((await trefoil(url, 'query', `${selector} | sort by (status)`)).stderr).toContain('not sorted by status')

  const hasStatus = async (headers: Record<string, string>) =>
    (await (await fetch(`${url}/loki/api/v1/detected_fields?query=${selector}`, { headers })).text()).includes(
      '"status"',
    )
  expect(await Promise.all([{}, GRAFANA, DRILLDOWN].map(hasStatus))).toEqual([false, true, false])
})

test('Traces lists the slowest of the whole range, and explains the scope of an empty search', async () => {
  const { url } = await startServer()
  const endMs = thisMinute() - 60_000
  const incident = { startMs: endMs - 600_000, endMs: endMs - 480_000 }
  const { spans } = makeShop({ startMs: endMs - 600_000, endMs, rate: 30, incident })
  await pushSpans(url, spans)
  const roots = spans.filter(({ parentId }) => !parentId).sort((a, b) => b.endMs - b.startMs - (a.endMs - a.startMs))
  const slowest = roots.slice(0, 3).map(({ traceId }) => expect.stringContaining(traceId.replace(/^0+/, '')) as string)
  for (const q of ['', '{ kind = server } || { status = error } | count() > 0']) {
    const page = await openPage(
      `${url}/ui/traces?limit=3&${rangeBefore(endMs + 60_000, 15)}&${new URLSearchParams({ q })}`,
    )
    await button(page, 'Duration').click()
    await page.getByText('Slowest 3 traces').waitFor()
    const links = page.locator('tbody a')
    await expect.poll(() => links.evaluateAll((all) => all.map((link) => link.getAttribute('href')))).toEqual(slowest)
    expect(await page.getByRole('note').count()).toBe(0)
    expectNoErrors(page)
  }
  const empty = await openPage(`${url}/ui/traces?${new URLSearchParams({ q: '{ name = "none" }' })}`)
  for (const name of ['More actions', 'Explain']) await button(empty, name).click()
  await empty.getByRole('note').getByText('the search covers spans that start from').waitFor()
  expectNoErrors(empty)
  expect((await trefoil(url, 'traces', '{ name = "none" }')).stderr).toContain('note: the search covers spans')
})

test('a pasted text is searched as it is, whatever its dashes and brackets', async () => {
  const { url } = await startServer()
  const texts = ['tar -xzf backup.tgz exited with -1', 'count(*) failed: timeout']
  const lines = texts.map((text, at): [number, string] => [thisMinute() - 60_000 + at, `worker: ${text}`])
  await pushText(url, { service_name: 'worker' }, lines)
  const page = await openPage(`${url}/ui/logs`)
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write'])
  const rows = page.getByRole('grid', { name: 'Log lines' }).getByRole('row')
  await expect.poll(() => rows.count()).toBe(2)
  for (const text of texts) {
    await page.evaluate((text) => navigator.clipboard.writeText(text), text)
    await page.locator('form .cm-content').click()
    for (const key of ['Control+a', 'Control+v', 'Enter']) await page.keyboard.press(key)
    await expect.poll(() => rows.allInnerTexts()).toEqual([expect.stringContaining(text)])
  }
  expectNoErrors(page)
})
