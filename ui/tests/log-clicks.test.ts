// Seeded clicks through the requests of the shop, written in each format. A model of the view judges each click by its result.

import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { attribute, nanoseconds, post } from '../shop/otlp.ts'
import { pushSpans } from '../shop/push.ts'
import { Random } from '../shop/random.ts'
import { makeShop, type ShopSpan } from '../shop/shop.ts'
import { expectNoErrors, openPage, pushText, rangeBefore, startServer, thisMinute } from './harness.ts'
import { button } from './journey.ts'

const SEED = Number(process.env.SEED ?? 1)
const ROUNDS = Number(process.env.ROUNDS ?? 1)
/** Rows that are compared, beside the number of all. */
const ROWS = 12

interface Entry {
  ms: number
  span: ShopSpan
  fields: { method: string; status: string; duration_ms: string }
}
type Filtered = 'method' | 'status'

const record = ({ span, fields }: Entry) => ({ msg: 'served', ...fields, trace_id: span.traceId, span_id: span.id })
const asJson = (entry: Entry) => JSON.stringify(record(entry))
const asLogfmt = (entry: Entry) =>
  Object.entries(record(entry))
    .map((pair) => pair.join('='))
    .join(' ')
const asPlain = ({ span, fields: { method, status, duration_ms } }: Entry) =>
  `192.0.2.1 - - [04/Jan/2027:09:01:45 +0000] "${method} /${span.service}?a=b HTTP/1.1" ${status} 12 "-" "curl" ` +
  `${duration_ms}ms trace_id=${span.traceId} span_id=${span.id}`

/** A collector of files has its own name for the service. */
const asText = (write: (entry: Entry) => string) => (url: string, entries: Entry[]) =>
  pushText(
    url,
    { service_name: 'files' },
    entries.map((entry) => [entry.ms, write(entry)]),
  )

function pushOtlp(url: string, entries: Entry[]): Promise<unknown> {
  const logRecords = entries.map(({ ms, span, fields }) => ({
    timeUnixNano: nanoseconds(ms),
    body: { stringValue: 'served' },
    attributes: Object.entries(fields).map(([name, value]) => attribute(name, value)),
    traceId: span.traceId,
    spanId: span.id,
  }))
  const resource = { attributes: [attribute('service.name', 'shop')] }
  return post(`${url}/v1/logs`, { resourceLogs: [{ resource, scopeLogs: [{ logRecords }] }] })
}

const FORMATS = {
  OTLP: pushOtlp,
  JSON: asText(asJson),
  logfmt: asText(asLogfmt),
  plain: asText(asPlain),
  mixed: asText((entry) => [asJson, asLogfmt, asPlain][entry.ms % 3]?.(entry) ?? ''),
}

/** One entry for each request that a service has answered, each in a millisecond of its own. */
function entriesOf(spans: ShopSpan[], random: Random): Entry[] {
  let lastMs = 0
  return spans
    .filter(({ kind }) => kind === 2)
    .sort((a, b) => a.endMs - b.endMs)
    .map((span) => {
      lastMs = Math.max(lastMs + 1, Math.round(span.endMs))
      const status = span.error ? '503' : random.pick(['200', '200', '404'])
      const duration_ms = (span.endMs - span.startMs).toFixed(1)
      return { ms: lastMs, span, fields: { method: random.pick(['GET', 'POST', 'PUT']), status, duration_ms } }
    })
}

const gridOf = (page: Page) => page.getByRole('grid', { name: 'Log lines' })
const clockOf = ({ ms }: Entry) => new Date(ms).toISOString().slice(11, 23)
const rowOf = (page: Page, entry: Entry) =>
  gridOf(page)
    .getByRole('row')
    .filter({ hasText: clockOf(entry) })

async function expectList(page: Page, expected: Entry[], step: string): Promise<void> {
  const shown = () =>
    gridOf(page).evaluate((grid, count) => {
      const rows = [...grid.querySelectorAll('[role=row]')].sort(
        (a, b) => Number(a.ariaRowIndex) - Number(b.ariaRowIndex),
      )
      return [grid.ariaRowCount, ...rows.slice(0, count).map((row) => row.querySelector('.time')?.textContent?.trim())]
    }, ROWS)
  await expect
    .poll(shown, { message: step })
    .toEqual([String(expected.length), ...expected.slice(0, ROWS).map(clockOf)])
}

/** A page with the list that it must show. */
class Walk {
  readonly #filters = new Map<Filtered, (value: string) => boolean>()
  /** 1 is ascending by duration, -1 descending, and 0 by time. */
  #direction = 0

  constructor(
    private readonly page: Page,
    private readonly entries: Entry[],
    private readonly random: Random,
  ) {}

  get expected(): Entry[] {
    const duration = ({ fields }: Entry) => Number(fields.duration_ms)
    return this.entries
      .filter(({ fields }) => [...this.#filters].every(([name, passes]) => passes(fields[name])))
      .sort((a, b) => this.#direction * (duration(a) - duration(b)) || b.ms - a.ms)
  }

  async #openLine(): Promise<Entry> {
    const entry = this.random.pick(this.expected.slice(0, ROWS))
    await rowOf(this.page, entry).click()
    return entry
  }

  async keepInDetail(name: Filtered): Promise<void> {
    const wanted = (await this.#openLine()).fields[name]
    const detail = this.page.getByRole('complementary', { name: 'Line' })
    await detail.getByText(name, { exact: true }).hover()
    await button(detail, `Keep only ${name} ${wanted}`).click()
    this.#filters.set(name, (value) => value === wanted)
  }

  async dropInPanel(name: Filtered): Promise<void> {
    const unwanted = this.random.pick(this.expected).fields[name]
    const panel = this.page.getByRole('complementary', { name: 'Fields' })
    await panel.getByRole('button', { name: new RegExp(`^${name} \\d`), expanded: false }).click()
    await button(panel, `Drop ${unwanted}`).click()
    this.#filters.set(name, (value) => value !== unwanted)
  }

  async sort(): Promise<void> {
    const isByTime = this.#direction === 1
    await button(this.page, isByTime ? 'Sort by time' : 'Sort by duration_ms').click()
    this.#direction = isByTime ? 0 : this.#direction === 0 ? -1 : 1
  }

  /** From a line to its span, and from there back to the line. */
  async jump(): Promise<void> {
    const { page } = this
    const start = page.url()
    const entry = await this.#openLine()
    await page.getByRole('link', { name: 'Trace', exact: true }).click()
    const span = page.getByRole('complementary', { name: 'Span' })
    await span.getByRole('link', { name: clockOf(entry) }).waitFor()
    expect(await span.getByRole('heading').first().innerText()).toBe(entry.span.name)
    await span.getByRole('link', { name: 'Logs', exact: true }).click()
    const ofTrace = this.entries.filter((one) => one.span.traceId === entry.span.traceId)
    await expectList(page, ofTrace.reverse(), 'the lines of the trace')
    await page.goto(start)
  }

  async copyLink(): Promise<void> {
    const text = (page: Page) => gridOf(page).getByRole('row').first().innerText()
    const before = await text(this.page)
    await this.page.keyboard.press('r')
    await expect.poll(() => text(this.page)).not.toBe(before)
    const other = await openPage(this.page.url())
    await expectList(other, this.expected, 'the copied link')
    await expect.poll(() => text(other)).toBe(await text(this.page))
    expectNoErrors(other)
    await other.close()
  }

  async run(): Promise<void> {
    const [first, second]: Filtered[] = this.random.chance(0.5) ? ['method', 'status'] : ['status', 'method']
    const steps: [string, () => Promise<void>][] = [
      ['keep', () => this.keepInDetail(first ?? 'method')],
      ['drop', () => this.dropInPanel(second ?? 'status')],
      ...new Array<[string, () => Promise<void>]>(3).fill(['sort', () => this.sort()]),
      ['jump', () => this.jump()],
      ['link', () => this.copyLink()],
    ]
    await expectList(this.page, this.expected, 'the start')
    while (steps.length > 0) {
      for (const [name, step] of steps.splice(this.random.int(0, steps.length - 1), 1)) {
        await step()
        await expectList(this.page, this.expected, `${name} with the seed ${SEED}`)
      }
    }
  }
}

test.each(Object.entries(FORMATS))('each click keeps its meaning on %s lines', async (name, push) => {
  const { url } = await startServer()
  const [random, endMs] = [new Random(SEED * 100 + name.charCodeAt(0)), thisMinute() - 60_000]
  const incident = { startMs: endMs - 180_000, endMs }
  const { spans } = makeShop({ seed: SEED, startMs: endMs - 300_000, endMs, rate: 15, incident })
  const entries = entriesOf(spans, random)
  await Promise.all([pushSpans(url, spans), push(url, entries)])
  const page = await openPage('about:blank')
  for (let round = 0; round < ROUNDS; round += 1) {
    await page.goto(`${url}/ui/logs?${rangeBefore(endMs + 60_000, 10)}`)
    await button(page, 'Show duration_ms as a column').click()
    await new Walk(page, entries, random).run()
  }
  expectNoErrors(page)
})
