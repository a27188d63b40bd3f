// npm run screenshots: pictures of every page in ui/out/screenshots, in light, in dark and on a phone.
// They show the shop's recording, or with DEMO=URL a running demo. ONLY names pages, and LOOKS some of the three looks.

import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import type { BrowserContextOptions } from 'playwright-core'
import { expect, test } from 'vitest'
import { demoAt, everyPage, type Subject } from './everyPage.ts'
import { expectNoErrors, openPage, startServer } from './harness.ts'
import { pushRecording, RECORDING_SETTINGS } from './shopRecording.ts'

const FOLDER = join(import.meta.dirname, '../out/screenshots')
const LAPTOP = { width: 1440, height: 900 }
const LOOKS: Record<string, BrowserContextOptions> = {
  light: { viewport: LAPTOP, colorScheme: 'light' },
  dark: { viewport: LAPTOP, colorScheme: 'dark' },
  phone: { viewport: { width: 390, height: 780 }, hasTouch: true, isMobile: true },
}

const REQUESTS = 'http_server_request_duration_seconds'
const promql = (expr: string) => ({ datasource: { type: 'prometheus' }, expr })
const logql = (expr: string) => ({ datasource: { type: 'loki' }, expr })
const rate = (selector: string) => `rate(${REQUESTS}${selector}[1m])`

/** Rows of panels that set nothing of their look but the unit: type, title, query and unit. */
const ROWS = [
  [
    ['stat', 'Requests', promql(`sum(${rate('_count')})`), 'reqps'],
    [
      'stat',
      'Failed requests',
      promql(`sum(${rate('_count{error_type!=""}')}) / sum(${rate('_count')})`),
      'percentunit',
    ],
    ['stat', 'Latency, p95', promql(`histogram_quantile(0.95, sum by (le) (${rate('_bucket')}))`), 's'],
    ['stat', 'Memory of the JVM', promql('sum(jvm_memory_used_bytes)'), 'bytes'],
  ],
  [
    ['timeseries', 'Requests by service', promql(`sum by (job) (${rate('_count')})`), 'reqps'],
    ['timeseries', 'Log lines per second', logql('sum by (service_name) (rate({service_name=~".+"}[15s]))'), 'short'],
  ],
  [
    ['timeseries', 'Mean latency', promql(`sum by (job) (${rate('_sum')}) / sum by (job) (${rate('_count')})`), 's'],
    ['bargauge', 'Requests by route', promql(`sum by (http_route) (${REQUESTS}_count{http_route!=""})`), 'short'],
    ['piechart', 'Requests by status', promql(`sum by (http_response_status_code) (${REQUESTS}_count)`), 'short'],
  ],
] as const

const PANELS = ROWS.flatMap((row, rowAt) =>
  row.map(([type, title, { datasource, ...target }, unit], at) => ({
    id: 10 * rowAt + at + 1,
    type,
    title,
    gridPos: { x: (24 / row.length) * at, y: 8 * rowAt, w: 24 / row.length, h: rowAt === 0 ? 4 : 8 },
    datasource,
    targets: [{ refId: 'A', legendFormat: title === 'Failed requests' ? 'failed' : '__auto', ...target }],
    fieldConfig: { defaults: { unit }, overrides: [] },
  })),
)

async function replayRecording(): Promise<Subject> {
  const { url } = await startServer(RECORDING_SETTINGS)
  const range = await pushRecording(url)
  const body = JSON.stringify({ title: 'Shop', panels: PANELS })
  expect((await fetch(`${url}/trefoil/api/v1/documents/dashboard/shop`, { method: 'PUT', body })).ok).toBe(true)
  return { url, ...range, service: 'payments' }
}

/** Panels below the window load only when they are scrolled to. */
const countPlaceholders = () =>
  [...document.querySelectorAll('.placeholder')].filter((one) => one.getBoundingClientRect().top < innerHeight).length

test('every page', { timeout: 0 }, async () => {
  mkdirSync(FOLDER, { recursive: true })
  const subject = process.env.DEMO ? demoAt(process.env.DEMO) : await replayRecording()
  const pages = await everyPage(subject, process.env.DEMO ? '' : `from=${subject.startMs}&to=${subject.endMs}`)
  for (const look of process.env.LOOKS?.split(',') ?? Object.keys(LOOKS)) {
    const page = await openPage('about:blank', LOOKS[look])
    for (const name of process.env.ONLY?.split(',') ?? Object.keys(pages)) {
      await page.goto(`${subject.url}/ui/${pages[name]}`)
      await page.waitForLoadState('networkidle')
      await expect.poll(() => page.evaluate(countPlaceholders)).toBe(0)
      await page.screenshot({ path: join(FOLDER, `${name}-${look}.png`) })
    }
    expectNoErrors(page)
  }
})
