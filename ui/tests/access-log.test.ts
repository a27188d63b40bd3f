import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { violations } from './axe.ts'
import { expectNoErrors, openPage, pushText, rangeBefore, startServer, thisMinute } from './harness.ts'

interface Request {
  method: string
  path: string
  status: number
  /** Only the second half of the requests has it. */
  seconds: number | undefined
}

const MINUTES = 30
const REQUESTS = 900

const combined = ({ method, path, status }: Request) =>
  `192.0.2.1 - - [04/Jan/2027:09:01:45 +0000] "${method} ${path} HTTP/1.1" ${status} 12 "-" "curl/8.5"`

const FORMATS: Record<string, (request: Request) => string> = {
  plain: combined,
  nginx: (request) => `${combined(request)} ${request.seconds?.toFixed(3) ?? ''}`.trim(),
  pino: ({ method, path, status, seconds }) =>
    JSON.stringify({
      level: 30,
      req: { method, url: path },
      res: { statusCode: status },
      responseTime: seconds && seconds * 1000,
      msg: 'request completed',
    }),
}

/** A request every two seconds to the service `name`. Each fifth is a payment, which fails slowly. */
async function pushRequests(url: string, name: string, endMs: number): Promise<void> {
  const lines = Array.from({ length: REQUESTS }, (_, at): [number, string] => {
    const isPayment = at % 5 === 0
    const seconds = isPayment ? 0.25 : 0.02
    const request = {
      method: isPayment ? 'POST' : 'GET',
      path: `/${isPayment ? 'pay' : 'items'}/${at}`,
      status: isPayment ? 503 : 200,
      seconds: at < REQUESTS / 2 ? undefined : seconds,
    }
    return [endMs - MINUTES * 60_000 + 1000 + at * 2000, FORMATS[name]?.(request) ?? '']
  })
  await pushText(url, { service_name: name }, lines)
}

/** Gives the tenant traces, to which a link could lead by mistake. */
async function pushSpanOfOtherService(url: string, endMs: number): Promise<void> {
  const time = `${endMs - 90_000}000000`
  const ids = { traceId: '1'.repeat(32), spanId: '2'.repeat(16) }
  const span = { ...ids, name: 'send', kind: 2, startTimeUnixNano: time, endTimeUnixNano: time }
  const resource = { attributes: [{ key: 'service.name', value: { stringValue: 'mail' } }] }
  const body = JSON.stringify({ resourceSpans: [{ resource, scopeSpans: [{ spans: [span] }] }] })
  const options = { method: 'POST', headers: { 'Content-Type': 'application/json' }, body }
  expect((await fetch(`${url}/otlp/v1/traces`, options)).status).toBeLessThan(300)
}

const section = (page: Page, name: string) => page.getByRole('region', { name, exact: true })
const textOf = (page: Page, name: string) =>
  expect.poll(async () => (await section(page, name).innerText()).replace(/\s+/g, ' '))
const logLines = (page: Page) => page.getByRole('grid', { name: 'Log lines' })
const lineCount = (page: Page) => expect.poll(() => logLines(page).getAttribute('aria-rowcount'))

async function checkHome(page: Page, home: string, name: string): Promise<void> {
  const row = section(page, 'Services').getByRole('row').filter({ hasText: name })
  const figures = row.locator('td.number a')
  // The columns are Requests, Failed, p95, Logs and Error logs.
  for (const column of [1, 4]) {
    await page.goto(home)
    await expect.poll(() => figures.nth(column).innerText()).toBe('20 %')
    await figures.nth(column).click()
    await lineCount(page).toBe('180')
  }
  await page.goto(home)
  await figures.nth(2).click()
  await expect.poll(() => logLines(page).getByRole('row').first().innerText()).toContain('/pay/')
}

async function checkService(page: Page, address: string): Promise<void> {
  await page.goto(address)
  await textOf(page, 'Routes').toContain('GET /items/{id} 0.4/s 0 % 20 ms 20 ms 20 ms')
  await textOf(page, 'Routes').toContain('POST /pay/{id} 0.1/s 100 % 250 ms 250 ms 250 ms')
  await textOf(page, 'Routes').toContain('the 50 % of the requests whose lines have a duration')
  await textOf(page, 'Overview').toContain('Failed requests, whole range 20 %')
  await textOf(page, 'Overview').toContain('Latency, latest p95 250 ms')
  expect(await page.getByRole('link', { name: 'Service traces' }).count()).toBe(0)

  await section(page, 'Routes').getByRole('link', { name: 'GET /items/{id}' }).click()
  await textOf(page, 'Overview').toContain('Latency, latest p95 20 ms')
  await section(page, 'Routes').getByRole('link', { name: '100 %' }).click()
  await lineCount(page).toBe('180')
  await page.goto(address)
  await section(page, 'Routes').getByRole('link', { name: '250 ms' }).first().click()
  await lineCount(page).toBe('90')
}

/** Checks the figures and links of the service `name`, in a server with these `settings`. */
async function checkAccessLog(name: string, settings: string[]): Promise<void> {
  const { url } = await startServer(settings)
  const endMs = thisMinute()
  await Promise.all([pushRequests(url, name, endMs), pushSpanOfOtherService(url, endMs)])
  const home = `${url}/ui/home?${rangeBefore(endMs, MINUTES)}`
  const page = await openPage(home)
  await checkHome(page, home, name)
  await checkService(page, `${url}/ui/service?name=${name}&${rangeBefore(endMs, MINUTES)}`)
  expectNoErrors(page)
}

test('an access log without stored levels that gains a duration is a whole service', () =>
  checkAccessLog('nginx', ['limits_config.discover_log_levels=false']))

test('a JSON access log that calls its failures info is a whole service', () => checkAccessLog('pino', []))

test('the page of an access log without durations says how to add them', async () => {
  const { url } = await startServer()
  const endMs = thisMinute()
  await pushRequests(url, 'plain', endMs)
  const page = await openPage(`${url}/ui/service?name=plain&${rangeBefore(endMs, MINUTES)}`, { bypassCSP: true })
  await textOf(page, 'Routes').toContain('GET /items/{id} 0.4/s 0 % POST /pay/{id} 0.1/s 100 %')
  await textOf(page, 'Overview').toContain('add $request_time')
  expect(await violations(page)).toEqual([])
  await section(page, 'Overview').getByRole('link', { name: 'Other servers' }).click()
  await page.getByRole('heading', { name: 'Access logs' }).waitFor()
  expectNoErrors(page)
})
