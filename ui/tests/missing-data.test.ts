// A rule of the form fires when its sentence is true, for a single event and for silence.

import { expect, test } from 'vitest'
import { post, pushSystem } from '../shop/otlp.ts'
import type { RuleGroup } from '../src/api/alerts.ts'
import type { RuleParts } from '../src/api/ruleCondition.ts'
import { emptyModel, needsMeasured, type Aggregation, type QueryModel } from '../src/language/builder/model.ts'
import { writeQuery } from '../src/language/builder/text.ts'
import { withFixedWindow } from '../src/language/windows.ts'
import { expectNoErrors, openPage, pushText, startServer, thisMinute } from './harness.ts'
import { button } from './journey.ts'

const MINUTE_MS = 60_000

const VIEWS: [Partial<QueryModel> & Pick<QueryModel, 'language'>, string, Aggregation[]][] = [
  [
    { language: 'logql', parser: 'logfmt', measured: 'took' },
    'service_name',
    ['none', 'count', 'rate', 'table', 'avg', 'p95'],
  ],
  [{ language: 'traceql', measured: 'duration' }, 'resource.service.name', ['none', 'count', 'rate', 'max']],
  [{ language: 'promql', metric: 'jobs_total' }, 'job', ['none', 'rate', 'sum', 'count']],
]

/** Comparisons that hold for the value of one event but not for zero, and the other way round. */
const FOR_EVENTS = [
  ['>', 0],
  ['>=', 1e-9],
  ['!=', 0],
] as const
const FOR_ZERO = [
  ['<', 1e-9],
  ['<=', 0],
  ['==', 0],
] as const

test('each view, grouping, comparison and choice for missing data meets one event and silence', async () => {
  const { url } = await startServer()
  const nowMs = thisMinute() - 30 * MINUTE_MS
  // The worker has been silent for twenty minutes when the shop has its only event.
  const events = [
    ['worker', nowMs - 20 * MINUTE_MS - 10_000],
    ['shop', nowMs - 10_000],
  ] as const
  for (const [at, [service, ms]] of events.entries()) {
    const ids = { resource: { 'service.name': service }, traceId: `${at + 1}`.repeat(32), attributes: {} }
    const id = `${at + 1}`.repeat(16)
    await pushSystem(url, {
      lines: [{ ...ids, ms, level: 'info', text: 'took=3', spanId: id }],
      spans: [{ ...ids, id, parentId: '', name: 'job', kind: 2, startMs: ms, endMs: ms + 5, error: '' }],
      samples: [1, 2].map((value) => ({
        ...ids,
        ms: ms - (2 - value) * 15_000,
        name: 'jobs_total',
        kind: 'counter',
        value,
      })),
    })
  }
  const split = async (params: Record<string, string>) =>
    (await (await fetch(`${url}/trefoil/api/v1/rule_condition?${new URLSearchParams(params)}`)).json()) as RuleParts
  async function firing({ expr: expression, language }: RuleParts, atMs: number): Promise<string[]> {
    const path = language === 'logql' ? 'loki' : 'prometheus'
    const params = new URLSearchParams({ query: expression, time: String(atMs / 1000) })
    const text = await (await fetch(`${url}/${path}/api/v1/query?${params}`)).text()
    expect(text, expression).toContain('"success"')
    const { result } = (JSON.parse(text) as { data: { result: { metric: Record<string, string> }[] } }).data
    return result.map(({ metric }) => metric.service_name ?? metric.job ?? 'all').sort()
  }

  const lines = 'count_over_time({service_name="shop"} [5m])'
  const withOwnConditions = [
    'jobs_total > 5 or other > 5 # a',
    'sum(other > 5 or rate(jobs_total[5m]) > 5)',
    'count(jobs_total > 5) > 0',
    'jobs_total > jobs_total unless other',
    `${lines} > 5 or sum(${lines} > 6)`,
  ]
  for (const query of withOwnConditions) {
    const rule = await split({ query, fires_without_data: 'true' })
    expect(await split({ query: rule.expr }), query).toMatchObject({ firesWithoutData: true })
    expect([await firing(rule, nowMs), await firing(rule, nowMs + 15 * MINUTE_MS)], rule.expr).toEqual([[], ['all']])
    expect((await split({ query: rule.expr, fires_without_data: 'false' })).expr).toBe(query)
  }
  expect((await split({ query: 'a_up == 0 or up == 0 and on (job) a_up' })).inputs).toBe('a_up')
  for (const query of ['absent(up)', 'up == 0 or absent_over_time(up[5m])', 'absent(up) == 1'])
    expect(await split({ query }), query).toMatchObject({ firesWithoutData: null, testsAbsence: true })

  for (const [base, group, aggregations] of VIEWS) {
    for (const aggregation of aggregations) {
      for (const groupBy of aggregation === 'none' ? [[]] : [[], [group]]) {
        const isPromql = base.language === 'promql'
        const model = { ...emptyModel(base.language), ...base, aggregation, groupBy }
        const query = writeQuery(needsMeasured(model) ? model : { ...model, measured: '' })
        const fromPage = { query: withFixedWindow(query), language: base.language, from_page: 'true' }
        const kind = await split(fromPage)
        const isGrouped = groupBy.length > 0 || (isPromql && aggregation === 'none')
        expect(kind, query).toMatchObject({ isGrouped })
        const isCount = /^(count|rate|table)$/.test(aggregation) || (aggregation === 'none' && !isPromql)
        if (!isPromql) expect(kind.pendingPeriod, query).toBe('')
        for (const comparison of [...FOR_EVENTS, ...FOR_ZERO]) {
          for (const choice of [undefined, true, false]) {
            const [operator, threshold] = comparison
            const rule = await split({
              ...fromPage,
              operator,
              threshold: `${threshold}`,
              fires_without_data: `${choice ?? ''}`,
            })
            const isForEvents = FOR_EVENTS.some((one) => one === comparison)
            const fires = choice ?? (isCount && !isForEvents)
            const active = isForEvents ? [isGrouped ? 'shop' : 'all'] : []
            const silent = fires && isGrouped ? ['worker'] : []
            expect.soft(await firing(rule, nowMs), rule.expr).toEqual([...active, ...silent])
            const later = !fires ? [] : isGrouped ? ['shop', 'worker'] : ['all']
            expect.soft(await firing(rule, nowMs + 15 * MINUTE_MS), `silence: ${rule.expr}`).toEqual(later)
          }
        }
      }
    }
  }
})

test('a chart of log counts becomes a rule for a silent service, and the form shows that choice again', async () => {
  const { url } = await startServer(['ruler.evaluation_interval=1s'])
  await pushText(url, { service_name: 'worker' }, [[Date.now() - 20 * MINUTE_MS, 'done']])
  await pushText(url, { service_name: 'shop' }, [[Date.now(), 'sold']])
  const q = 'sum by (service_name) (count_over_time({service_name=~"shop|worker"} [$__interval]))'
  const page = await openPage(`${url}/ui/logs?${new URLSearchParams({ q })}`)
  await page.getByRole('link', { name: 'Alert when…' }).click()
  const choice = () => page.getByLabel('Without data').locator('option:checked').innerText()
  expect(await choice()).toBe('do not fire')
  await page.getByLabel('Comparison').selectOption('<')
  await page.getByLabel('Threshold').fill('1')
  await expect.poll(choice).toBe('fire')
  await expect.poll(() => page.getByLabel('Summary').inputValue()).toMatch(/ is below 1$/)
  await page.getByLabel('Name', { exact: true }).fill('Silent')
  await button(page, 'Save').click()
  const alerts = async () => {
    const { data } = (await (await fetch(`${url}/trefoil/api/v1/rules`)).json()) as { data: { groups: RuleGroup[] } }
    return data.groups[0]?.rules[0]?.alerts?.map(({ labels, state }) => [labels.service_name, state])
  }
  await expect.poll(alerts).toEqual([['worker', 'firing']])
  const card = page.getByRole('region', { name: 'Rule Silent' })
  await card.getByRole('button', { name: /^More/ }).click()
  await button(page, 'Edit').click()
  expect(await choice()).toBe('fire')
  await page.getByLabel('Without data').selectOption('do not fire')
  await button(page, 'Save').click()
  await expect.poll(async () => (await alerts()) ?? []).toEqual([])
  expectNoErrors(page)
})

test('a rule without a single threshold has the choice, too, and a test for absence says what happens', async () => {
  const { url } = await startServer()
  const expr = 'a == 0 or b == 0'
  await post(`${url}/prometheus/config/v1/rules/web`, { name: 'g', rules: [{ alert: 'Down', expr }] })
  const page = await openPage(`${url}/ui/alerts`)
  const choices = { fire: `${expr} or (vector(0) unless on () (a or b))`, 'do not fire': expr }
  for (const [choice, stored] of Object.entries(choices)) {
    for (const name of ['More about Down', 'Edit']) await button(page, name).click()
    await page.getByLabel('Without data').selectOption(choice)
    if (choice === 'fire') await page.getByText('also fires while a or b has no series').waitFor()
    await button(page, 'Save').click()
    await page.getByRole('dialog').waitFor({ state: 'detached' })
    expect(await (await fetch(`${url}/prometheus/api/v1/rules`)).text()).toContain(JSON.stringify(stored))
    await page.reload()
  }
  await button(page, 'New rule').click()
  await page.locator('[data-editor=ready]').getByRole('textbox').fill('absent(up)')
  await page.getByText('The query itself asks whether data is absent').waitFor()
  expectNoErrors(page)
})
