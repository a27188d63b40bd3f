// Seeded clicks through generated requests in each format, and through the recording of real programs. A model of the view judges each
// click by its result.

import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { attribute, nanoseconds, post } from '../shop/otlp.ts'
import { pushSpans } from '../shop/push.ts'
import { Random } from '../shop/random.ts'
import { makeShop, type ShopSpan } from '../shop/shop.ts'
import { expectNoErrors, openPage, pushText, rangeBefore, startServer, thisMinute } from './harness.ts'
import { button } from './journey.ts'
import { pushRecording, RECORDING_SETTINGS } from './shopRecording.ts'

const SEED = Number(process.env.SEED ?? 1)
const ROUNDS = Number(process.env.ROUNDS ?? 1)
/** Rows that are compared, beside the number of all. */
const ROWS = 12

/** A line, and the fields that it has. */
interface Entry {
  ms: number
  traceId?: string | undefined
  spanId?: string | undefined
  spanName?: string
  fields: Record<string, string | undefined>
}

/** The two fields by which a walk filters, and the one by which it sorts. */
interface Fields {
  filtered: [string, string]
  sorted: string
}

const REQUEST: Fields = { filtered: ['method', 'status'], sorted: 'duration_ms' }

const record = ({ traceId, spanId, fields }: Entry) => ({
  msg: 'served',
  ...fields,
  trace_id: traceId,
  span_id: spanId,
})
const asJson = (entry: Entry) => JSON.stringify(record(entry))
const asLogfmt = (entry: Entry) =>
  Object.entries(record(entry))
    .map((pair) => pair.join('='))
    .join(' ')
const asPlain = ({ traceId, spanId, fields: { method, status, duration_ms } }: Entry) =>
  `192.0.2.1 - - [04/Jan/2027:09:01:45 +0000] "${method} /orders?a=b HTTP/1.1" ${status} 12 "-" "curl" ` +
  `${duration_ms}ms trace_id=${traceId} span_id=${spanId}`

/** A collector of files has its own name for the service. */
const asText = (write: (entry: Entry) => string) => (url: string, entries: Entry[]) =>
  pushText(
    url,
    { service_name: 'files' },
    entries.map((entry) => [entry.ms, write(entry)]),
  )

function pushOtlp(url: string, entries: Entry[]): Promise<unknown> {
  const logRecords = entries.map(({ ms, traceId, spanId, fields }) => ({
    timeUnixNano: nanoseconds(ms),
    body: { stringValue: 'served' },
    attributes: Object.entries(fields).map(([name, value]) => attribute(name, value ?? '')),
    traceId,
    spanId,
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
      const fields = { method: random.pick(['GET', 'POST', 'PUT']), status, duration_ms }
      return { ms: lastMs, traceId: span.traceId, spanId: span.id, spanName: span.name, fields }
    })
}

const gridOf = (page: Page) => page.getByRole('grid', { name: 'Log lines' })
const clockOf = ({ ms }: Entry) => new Date(ms).toISOString().slice(11, 23)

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
  readonly #filters = new Map<string, (value: string | undefined) => boolean>()
  /** 1 is ascending by the sorted field, -1 descending, and 0 by time. */
  #direction = 0
  /** Names of the steps that found a line to click on. */
  readonly taken = new Set<string>()

  /** `entries` are in the order of time. */
  constructor(
    private readonly page: Page,
    private readonly entries: Entry[],
    private readonly fields: Fields,
    private readonly random: Random,
  ) {}

  get expected(): Entry[] {
    const value = ({ fields }: Entry) => Number(fields[this.fields.sorted])
    const lacks = (entry: Entry) => Number(Number.isNaN(value(entry)))
    return this.entries
      .filter(({ fields }) => [...this.#filters].every(([name, passes]) => passes(fields[name])))
      .reverse()
      .sort((a, b) => this.#direction && (lacks(a) - lacks(b) || this.#direction * (value(a) - value(b)) || 0))
  }

  /** Opens one of the first lines that are `fit`; undefined if there is none. */
  async #openLine(step: string, isFit: (entry: Entry) => unknown): Promise<Entry | undefined> {
    const first = this.expected.slice(0, ROWS)
    if (!first.some(isFit)) return undefined
    const entry = this.random.pick(first.filter(isFit))
    await gridOf(this.page)
      .locator(`[aria-rowindex="${first.indexOf(entry) + 1}"]`)
      .click()
    this.taken.add(step)
    return entry
  }

  async keepInDetail(name: string): Promise<void> {
    const wanted = (await this.#openLine('keep', ({ fields }) => fields[name]))?.fields[name]
    if (wanted === undefined) return
    const detail = this.page.getByRole('complementary', { name: 'Line' })
    await detail.getByText(name, { exact: true }).hover()
    await button(detail, `Keep only ${name} ${wanted}`).click()
    this.#filters.set(name, (value) => value === wanted)
  }

  /** Drops one of the two most frequent values, which the panel lists, unless no line would be left. */
  async dropInPanel(name: string): Promise<void> {
    const values = this.expected.map(({ fields }) => fields[name])
    const count = (value: string) => values.filter((one) => one === value).length
    const frequent = [...new Set(values.filter((one) => one !== undefined))].sort((a, b) => count(b) - count(a))
    if (new Set(values).size < 2) return
    const unwanted = this.random.pick(frequent.slice(0, 2))
    const panel = this.page.getByRole('complementary', { name: 'Fields' })
    const heading = panel.getByRole('button', { name: new RegExp(`^${name} \\d`) })
    if ((await heading.getAttribute('aria-expanded')) === 'false') await heading.click()
    await button(panel, `Drop ${unwanted}`).first().click()
    this.#filters.set(name, (value) => value !== unwanted)
    this.taken.add('drop')
  }

  async sort(): Promise<void> {
    const isByTime = this.#direction === 1
    await button(this.page, isByTime ? 'Sort by time' : `Sort by ${this.fields.sorted}`).click()
    this.#direction = isByTime ? 0 : this.#direction === 0 ? -1 : 1
  }

  /** From a line to its span or its trace, and from there back to the line. */
  async jump(): Promise<void> {
    const { page } = this
    const start = page.url()
    const entry = await this.#openLine('jump', ({ traceId }) => traceId)
    if (!entry) return
    await page.getByRole('link', { name: 'Trace', exact: true }).click()
    if (entry.spanId) {
      const span = page.getByRole('complementary', { name: 'Span' })
      await span
        .getByRole('link', { name: clockOf(entry) })
        .first()
        .waitFor()
      if (entry.spanName) expect(await span.getByRole('heading').first().innerText()).toBe(entry.spanName)
      await span.getByRole('link', { name: 'Logs', exact: true }).click()
      const ofTrace = this.entries.filter(({ traceId }) => traceId === entry.traceId)
      await expectList(page, ofTrace.reverse(), 'the lines of the trace')
    } else {
      await page.getByRole('link', { name: /^Logs: \d/ }).click()
      await gridOf(page).getByText(clockOf(entry)).first().waitFor()
    }
    await page.goto(start)
  }

  async copyLink(): Promise<void> {
    const text = (page: Page) => gridOf(page).getByRole('row').first().innerText()
    const before = await text(this.page)
    await this.page.keyboard.press('r')
    // The raw text of a plain line is the same.
    if (this.expected[0]?.fields[this.fields.sorted]) await expect.poll(() => text(this.page)).not.toBe(before)
    else await this.page.waitForURL(/line=raw/)
    const other = await openPage(this.page.url())
    await expectList(other, this.expected, 'the copied link')
    await expect.poll(() => text(other)).toBe(await text(this.page))
    expectNoErrors(other)
    await other.close()
  }

  async run(): Promise<void> {
    const { filtered } = this.fields
    const [first, second] = this.random.chance(0.5) ? filtered : ([filtered[1], filtered[0]] as const)
    const steps: [string, () => Promise<void>][] = [
      ['keep', () => this.keepInDetail(first)],
      ['drop', () => this.dropInPanel(second)],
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
    const walk = new Walk(page, entries, REQUEST, random)
    await walk.run()
    expect([...walk.taken].sort()).toEqual(['drop', 'jump', 'keep'])
  }
  expectNoErrors(page)
})

type ReadFields = (text: string, metadata: Record<string, string>) => Entry['fields']

const readJson: ReadFields = (text) => {
  const isWhole = text.startsWith('{') && text.endsWith('}')
  const pairs = Object.entries(isWhole ? (JSON.parse(text) as object) : {})
  return Object.fromEntries(pairs.map(([name, value]) => [name, String(value)]))
}
const readLogfmt: ReadFields = (text) =>
  Object.fromEntries([...text.matchAll(/(\w+)=(?:"([^"]*)"|(\S+))/g)].map(([, name = '', a, b]) => [name, a ?? b]))
const readAccessLog: ReadFields = (text) => ({
  .../"(?<method>\w+) [^"]*" (?<status>\d+) (?<bytes>\d+)/.exec(text)?.groups,
})

/** The services of the recording, of which each has another format. Their lines include stack traces and plain sentences. */
const RECORDED: Record<string, Fields & { read: ReadFields }> = {
  web: { ...REQUEST, read: readJson },
  catalog: { filtered: ['msg', 'category'], sorted: 'category', read: readLogfmt },
  nginx: { ...REQUEST, sorted: 'bytes', read: readAccessLog },
  worker: { filtered: ['severity_text', 'order'], sorted: 'order', read: (_, metadata) => metadata },
}

/** All lines of a service, as a query without stages returns them. */
async function recordedEntries(url: string, query: string, range: string, read: ReadFields): Promise<Entry[]> {
  const headers = { 'X-Loki-Response-Encoding-Flags': 'categorize-labels' }
  const answer = await fetch(`${url}/loki/api/v1/query_range?query=${query}&limit=5000&${range}`, { headers })
  type Row = [ns: string, text: string, labels: { structuredMetadata?: Record<string, string> }]
  const { data } = (await answer.json()) as { data: { result: { values: Row[] }[] } }
  const rows = data.result.flatMap(({ values }) => values).reverse()
  return rows
    .sort(([a], [b]) => Number(BigInt(a) - BigInt(b)))
    .map(([ns, text, { structuredMetadata = {} }]) => {
      const fields = read(text, structuredMetadata)
      return { ms: Number(ns.slice(0, -6)), traceId: fields.trace_id, spanId: fields.span_id, fields }
    })
}

test.each(Object.entries(RECORDED))(
  'each click keeps its meaning on the recorded lines of %s',
  async (service, fields) => {
    const { url } = await startServer(RECORDING_SETTINGS)
    const { startMs, endMs } = await pushRecording(url)
    // The recording ends with crashes and the stop of its programs, whose lines have no fields to click on.
    const [from, to] = [startMs, Math.round(startMs + 0.4 * (endMs - startMs))]
    const [q, random] = [`{service_name="${service}"}`, new Random(SEED * 100 + service.length)]
    const entries = await recordedEntries(url, q, `start=${from}000000&end=${to}000000`, fields.read)
    const page = await openPage('about:blank')
    for (let round = 0; round < ROUNDS; round += 1) {
      await page.goto(`${url}/ui/logs?${new URLSearchParams({ q, from: String(from), to: String(to) })}`)
      await button(page, `Show ${fields.sorted} as a column`).click()
      const walk = new Walk(page, entries, fields, random)
      await walk.run()
      expect(walk.taken.size).toBeGreaterThan(0)
    }
    expectNoErrors(page)
  },
)
