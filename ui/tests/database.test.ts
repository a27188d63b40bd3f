import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { pushSystem } from '../shop/otlp.ts'
import type { Attributes, SystemSample, SystemSpan } from '../shop/system.ts'
import { expectNoErrors, openPage, pushText, rangeBefore, startServer, thisMinute } from './harness.ts'

const section = (page: Page, name: string) => page.getByRole('region', { name, exact: true })
const text = (page: Page, name: string) =>
  expect.poll(async () => (await section(page, name).innerText()).replace(/\s+/g, ' '))

const POSTGRES = { 'db.system': 'postgresql', 'server.address': '127.0.0.1' }

/** Twenty requests of a route, each with one call of `ms`. */
function requests(endMs: number, service: string, route: string, ms: number, call: (at: number) => Attributes) {
  return Array.from({ length: 20 }, (_, at): SystemSpan[] => {
    const startMs = endMs - 600_000 + at * 20_000
    const traceId = `${ms}${at + 10}`.padStart(32, '0')
    const shared = { traceId, resource: { 'service.name': service }, startMs, endMs: startMs + ms, error: '' }
    const id = '1'.repeat(16)
    return [
      { ...shared, id, parentId: '', name: route, kind: 2, attributes: {} },
      { ...shared, id: '2'.repeat(16), parentId: id, name: 'get', kind: 3, attributes: call(at) },
    ]
  }).flat()
}

async function pushLogs(url: string, endMs: number, name: string) {
  const prefix = '2027-01-05 15:44:02.487 UTC [91] '
  await pushText(url, { service_name: name }, [
    [endMs - 90_000, `${prefix}LOG:  duration: 1500.0 ms  statement: UPDATE stock SET n = 4 WHERE item = 'hat'`],
    [endMs - 80_000, `${prefix}LOG:  duration: 2500.0 ms  statement: UPDATE stock SET n = 7 WHERE item = 'cap'`],
    [endMs - 70_000, `${prefix}ERROR:  deadlock detected`],
  ])
  await pushText(url, { service_name: 'orders' }, [
    [endMs - 60_000, 'ERROR psycopg2.OperationalError: server closed the connection unexpectedly'],
    [endMs - 50_000, 'ERROR the coupon has expired'],
  ])
}

test('a database has its callers, its statements with their routes, its errors and the charts of its exporter', async () => {
  const { url } = await startServer()
  const endMs = thisMinute()
  const search = (at: number) => ({ ...POSTGRES, 'db.statement': `SELECT * FROM items WHERE id = ${at}` })
  const spans = [
    ...requests(endMs, 'orders', 'POST /orders', 100, search),
    ...requests(endMs, 'catalog', 'GET /items', 300, search),
    ...requests(endMs, 'catalog', 'GET /tags', 5, () => ({ ...POSTGRES, 'db.statement': 'SELECT * FROM tags' })),
    ...requests(endMs, 'orders', 'GET /cart', 2, (at) => ({
      'db.system': 'redis',
      'db.statement': `get cart:${'abcdefghijklmnopqrst'[at]}`,
    })),
  ]
  const samples = Object.entries({ postgres: 1, billing: 0 }).flatMap(([name, value]) =>
    Array.from({ length: 20 }, (_, minute): SystemSample => {
      const resource = { 'service.name': name, 'service.instance.id': `${name}:9187` }
      return { ms: endMs - minute * 60_000, resource, name: 'pg_up', kind: 'gauge', attributes: {}, value }
    }),
  )
  await pushSystem(url, { spans, lines: [], samples })
  await pushLogs(url, endMs, 'postgresql')

  const page = await openPage(`${url}/ui/service?name=postgres&${rangeBefore(endMs)}`)
  await section(page, 'Overview').getByRole('img', { name: 'Failed requests' }).waitFor()
  await text(page, 'Callers').toMatch(/catalog [\d.]+\/\w+ 0 % .* orders /)
  await text(page, 'Slow statements').toMatch(
    /id = \? 40 200 ms 300 ms 8 s catalog for GET \/items, orders for POST \/orders SELECT \* FROM tags 20 /,
  )
  await text(page, 'Errors in its log').toContain('deadlock detected')
  await text(page, 'Errors of PostgreSQL clients').toContain('server closed the connection')
  await section(page, 'Metrics of postgres_exporter').scrollIntoViewIfNeeded()
  // The server of `billing` is down.
  await text(page, 'Metrics of postgres_exporter').toMatch(/Status Up/)
  await section(page, 'Slow statements').getByRole('link', { name: 'FROM items' }).click()
  await page.getByText('40 traces', { exact: true }).waitFor()

  await page.goto(`${url}/ui/service?name=orders&${rangeBefore(endMs)}`)
  await text(page, 'Slow statements').toMatch(/POST \/orders get 20 2 ms 2 ms 40 ms GET \/cart$/)
  expectNoErrors(page)
})

test('with logs alone, a database is recognised by its lines, and has its slow statements and errors', async () => {
  const { url } = await startServer()
  const endMs = thisMinute()
  await pushLogs(url, endMs, 'db')
  const page = await openPage(`${url}/ui/service?name=db&${rangeBefore(endMs)}`)
  await text(page, 'Slow statements in its log').toContain('UPDATE stock SET n = ? WHERE item = ? 2 2 s 2.5 s 4 s')
  await text(page, 'Errors in its log').toContain('deadlock detected')
  await text(page, 'Errors of PostgreSQL clients').toContain('server closed the connection')
  await text(page, 'Errors of PostgreSQL clients').not.toContain('coupon')
  await section(page, 'Slow statements in its log').getByRole('link').click()
  await page.getByText("item = 'cap'").waitFor()
  expectNoErrors(page)
})
