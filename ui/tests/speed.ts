// npm run speed: how quick the page of logs is over much stored data. TREFOIL_BINARY names an optimised program.
// GIGABYTES says how much text is stored first, and SERVER the address of a server that keeps it for the next run.
// It prints figures and compares none, because machines differ.

import type { CDPSession, Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { pushSpans } from '../shop/push.ts'
import type { ShopSpan } from '../shop/shop.ts'
import { expectNoErrors, openPage, startServer } from './harness.ts'

const BYTES = Number(process.env.GIGABYTES ?? 1) * 1e9
const SERVICES = 20
const LINES_PER_PUSH = 20_000
const RANGE_MS = 24 * 3_600_000
const RUNS = 7
const SCROLLED_LINES = 50_000
const TRACE_SPANS = 200_000
const WORDS = 'order payment cart stock user session cache retry upstream region shard worker token queue batch'.split(
  ' ',
)

const median = (values: number[]) => values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? NaN
const report: string[] = []
const note = (name: string, value: string) => report.push(`${name.padEnd(64)} ${value}`)

/** Spreads numbers over 32 bits, so that lines differ as real ones do. */
function mixed(number: number): number {
  const first = Math.imul(number ^ (number >>> 15), 0x85ebca6b)
  return (Math.imul(first ^ (first >>> 13), 0xc2b2ae35) ^ (first >>> 16)) >>> 0
}

function lineText(number: number): string {
  const random = mixed(number + 1)
  const word = (at: number) => WORDS[(random >>> (at * 4)) % WORDS.length]
  const level = random % 200 === 0 ? 'error' : random % 20 === 0 ? 'warn' : 'info'
  return `level=${level} msg="${word(1)} ${word(2)} ${word(3)} done" request=${mixed(random).toString(16)} status=${random % 50 === 0 ? 500 : 200} duration=${random % 997}ms route=/api/${word(4)}/${random % 1000}`
}

async function fill(url: string, startMs: number): Promise<void> {
  const averageBytes = 130
  const count = Math.ceil(BYTES / averageBytes)
  let bytes = 0
  for (let from = 0; bytes < BYTES; from += LINES_PER_PUSH) {
    const streams = Array.from({ length: SERVICES }, (_, service) => ({
      stream: { service_name: `service-${service}` },
      values: [] as [string, string][],
    }))
    for (let number = from; number < from + LINES_PER_PUSH; number += 1) {
      const text = lineText(number)
      bytes += text.length
      const ms = Math.floor(startMs + Math.min(1, number / count) * RANGE_MS)
      streams[number % SERVICES]?.values.push([`${ms}${String(number % 1_000_000).padStart(6, '0')}`, text])
    }
    const body = JSON.stringify({ streams })
    const headers = { 'Content-Type': 'application/json' }
    const response = await fetch(`${url}/loki/api/v1/push`, { method: 'POST', headers, body })
    if (!response.ok) throw new Error(await response.text())
  }
  await fetch(`${url}/flush`, { method: 'POST' })
}

/** Processor time of the page's main thread so far: `TaskDuration` for everything, `ScriptDuration` for programs. */
async function mainThreadMs(session: CDPSession, name: 'TaskDuration' | 'ScriptDuration'): Promise<number> {
  const { metrics } = await session.send('Performance.getMetrics')
  return 1000 * (metrics.find((metric) => metric.name === name)?.value ?? NaN)
}

/** Playwright's own search for an element would cost the page more than the page itself. */
async function waitForEditor(session: CDPSession): Promise<void> {
  const expression = `document.querySelector('[aria-label=Query]') !== null`
  const until = performance.now() + 60_000
  while (performance.now() < until) {
    const { result } = await session.send('Runtime.evaluate', { expression })
    if (result.value === true) return
    await new Promise((resolve) => setTimeout(resolve, 5))
  }
  throw new Error('the page has no editor after a minute')
}

async function measureStart(page: Page, address: string): Promise<void> {
  const session = await page.context().newCDPSession(page)
  await session.send('Performance.enable', { timeDomain: 'threadTicks' })
  const [all, scripts]: [number[], number[]] = [[], []]
  for (let run = 0; run < RUNS; run += 1) {
    await page.goto('about:blank')
    const before = [await mainThreadMs(session, 'TaskDuration'), await mainThreadMs(session, 'ScriptDuration')]
    await page.goto(address, { waitUntil: 'commit' })
    await waitForEditor(session)
    all.push((await mainThreadMs(session, 'TaskDuration')) - (before[0] ?? 0))
    scripts.push((await mainThreadMs(session, 'ScriptDuration')) - (before[1] ?? 0))
  }
  note('main thread until one can type, processor time', `${median(all).toFixed(0)} ms`)
  note('  of it programs', `${median(scripts).toFixed(0)} ms`)
}

/** Time from the click on Run until the newest lines of another query are painted. */
async function measureRun(page: Page): Promise<void> {
  const times: number[] = []
  for (let run = 0; run < RUNS * 2; run += 1) {
    const service = `service-${run % SERVICES}`
    const box = page.getByRole('textbox', { name: 'Query' })
    await box.fill(`{service_name="${service}"} |= "${WORDS[run % WORDS.length]}"`)
    await page.waitForTimeout(300)
    times.push(
      await page.evaluate(async () => {
        const first = () => document.querySelector('[role=grid] [role=row]')?.textContent
        const before = first()
        const start = performance.now()
        const buttons = [...document.querySelectorAll('button')]
        buttons.find((button) => button.textContent === 'Run')?.click()
        while (first() === before || !first()) await new Promise(requestAnimationFrame)
        await new Promise(requestAnimationFrame)
        return performance.now() - start
      }),
    )
    await page.waitForLoadState('networkidle')
  }
  note('from Run to the newest lines on the screen, median', `${median(times).toFixed(0)} ms`)
  note('  slowest', `${Math.max(...times).toFixed(0)} ms`)
}

async function measureScrolling(page: Page): Promise<void> {
  const grid = page.getByRole('grid', { name: 'Log lines' })
  await page.evaluate(() => {
    const found: number[] = []
    Object.assign(globalThis, { longTasks: found })
    new PerformanceObserver((list) => found.push(...list.getEntries().map((entry) => entry.duration))).observe({
      type: 'longtask',
    })
  })
  const loaded = async () => Number(await grid.getAttribute('aria-rowcount'))
  while ((await loaded()) < SCROLLED_LINES) {
    await grid.evaluate(async (list) => {
      for (let frame = 0; frame < 10; frame += 1) {
        list.scrollTop += list.scrollHeight / 40
        await new Promise(requestAnimationFrame)
      }
      list.scrollTop = list.scrollHeight
    })
    await page.waitForTimeout(20)
  }
  const tasks = () => page.evaluate(() => (globalThis as unknown as { longTasks: number[] }).longTasks.splice(0))
  const whileLoading = await tasks()
  await grid.evaluate(async (list) => {
    for (let frame = 0; frame < 300; frame += 1) {
      list.scrollTop = (list.scrollHeight * ((frame * 37) % 300)) / 300
      await new Promise(requestAnimationFrame)
    }
  })
  const whileScrolling = await tasks()
  const text = (found: number[]) =>
    `${found.length}${found.length > 0 ? `, longest ${Math.max(...found).toFixed(0)} ms` : ''}`
  note('tasks over 50 ms while 50,000 lines are loaded by scrolling', text(whileLoading))
  note('tasks over 50 ms in 300 frames over all of them', text(whileScrolling))
}

/** Bytes of lines in the last day. */
async function storedBytes(url: string, endMs: number): Promise<number> {
  const params = new URLSearchParams({
    query: '{service_name=~".+"}',
    start: String(Math.floor((endMs - RANGE_MS) / 1000)),
    end: String(Math.ceil(endMs / 1000)),
  })
  const answer = await fetch(`${url}/loki/api/v1/index/stats?${params}`)
  return ((await answer.json()) as { bytes: number }).bytes
}

test('speed of the logs', async () => {
  const url = process.env.SERVER ?? (await startServer(['query_range.cache_results=false'])).url
  const endMs = Date.now()
  const startMs = endMs - RANGE_MS
  if ((await storedBytes(url, endMs)) < BYTES / 2) await fill(url, startMs)
  note('text of the stored lines', `${((await storedBytes(url, endMs)) / 1e9).toFixed(2)} GB`)
  const address = `${url}/ui/logs?from=${startMs}&to=${endMs}`
  const page = await openPage(address)
  await measureStart(page, address)
  await page.getByRole('row').first().waitFor()
  await page.waitForLoadState('networkidle')
  await measureRun(page)
  await page.goto(`${address}&q={service_name="service-1"}`)
  await page.getByRole('row').first().waitFor()
  await measureScrolling(page)
  console.log(report.join('\n'))
  expectNoErrors(page)
  expect(report).not.toHaveLength(0)
}, 1_200_000)

/** A trace of several services in which each span has up to eight below it. */
function largeTrace(startMs: number): ShopSpan[] {
  const id = (number: number) => (number + 1).toString(16).padStart(16, '0')
  return Array.from({ length: TRACE_SPANS }, (_, at): ShopSpan => {
    const service = `service-${at % 12}`
    const fromMs = startMs + (at / TRACE_SPANS) * 60_000
    return {
      traceId: 'c'.repeat(32),
      id: id(at),
      parentId: at === 0 ? '' : id((at - 1) >> 3),
      service,
      pod: `${service}-1`,
      name: `operation ${mixed(at) % 40}`,
      kind: 2,
      startMs: fromMs,
      endMs: at === 0 ? startMs + 61_000 : fromMs + (mixed(at) % 900),
      error: mixed(at) % 5000 === 0 ? 'timeout' : '',
      attributes: { 'http.route': `/api/${mixed(at) % 50}`, 'http.response.status_code': 200 },
    }
  })
}

test('speed of a large trace', async () => {
  const { url } = await startServer(['limits_config.max_bytes_per_trace=0'])
  await pushSpans(url, largeTrace(Date.now() - 120_000))
  const page = await openPage(`${url}/ui/traces`)
  const session = await page.context().newCDPSession(page)
  await session.send('Performance.enable', { timeDomain: 'threadTicks' })
  const [before, started] = [await mainThreadMs(session, 'TaskDuration'), performance.now()]
  await page.goto(`${url}/ui/traces?id=${'c'.repeat(32)}`)
  await page.getByRole('grid', { name: 'Spans' }).getByRole('row').first().waitFor()
  const wallMs = performance.now() - started
  const cpuMs = (await mainThreadMs(session, 'TaskDuration')) - before
  console.log(`a trace of ${TRACE_SPANS} spans opens in ${wallMs.toFixed(0)} ms; main thread ${cpuMs.toFixed(0)} ms`)
  expectNoErrors(page)
}, 600_000)
