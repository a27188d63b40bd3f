import { expect, test } from 'vitest'
import { expectNoErrors, openPage, startServer } from './harness.ts'

test('an SLO is one line, and gets a budget and alerts', async () => {
  const server = await startServer(['ruler.evaluation_interval=1s'])
  // For ten minutes, 5 of 1,000 requests have failed.
  const counter = (status: string, perMinute: number) =>
    Array.from({ length: 11 }, (_, minute) => ({
      timeUnixNano: `${Date.now() - (10 - minute) * 60_000}000000`,
      asDouble: 1e6 + minute * perMinute,
      attributes: Object.entries({ service: 'payment', span_kind: 'SPAN_KIND_SERVER', status_code: status }).map(
        ([key, stringValue]) => ({ key, value: { stringValue } }),
      ),
    }))
  const dataPoints = [...counter('STATUS_CODE_OK', 995), ...counter('STATUS_CODE_ERROR', 5)]
  const metrics = [{ name: 'traces_spanmetrics_calls_total', gauge: { dataPoints } }]
  const pushed = await fetch(`${server.url}/otlp/v1/metrics`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify({ resourceMetrics: [{ scopeMetrics: [{ metrics }] }] }),
  })
  expect(pushed.ok).toBe(true)

  const page = await openPage(`${server.url}/ui/alerts?view=objectives&refresh=5s`)
  page.on('dialog', (dialog) => void dialog.accept())
  await page.getByLabel('Target in percent').fill('99')
  await page.getByLabel('Service').fill('payment')
  await page.getByRole('button', { name: 'Add SLO' }).click()
  const row = page.getByRole('row', { name: /^payment 99 % in 30d/ })
  await row.getByRole('link', { name: '50 %' }).waitFor()

  await page.getByLabel('Target in percent').fill('99.99')
  await page.getByRole('button', { name: 'Add SLO' }).click()
  await page.getByRole('link', { name: 'burn rate 50' }).waitFor()
  const pending = async () => {
    const answer = await fetch(`${server.url}/prometheus/api/v1/alerts`)
    const { data } = (await answer.json()) as { data: { alerts: { labels: Record<string, string> }[] } }
    return data.alerts.map(({ labels }) => `${labels.alertname} ${labels.service}`)
  }
  await expect.poll(pending).toContain('ErrorBudgetBurnsFast payment')

  await page.getByRole('button', { name: 'Delete payment' }).click()
  await page.getByText('There are no SLOs yet.').waitFor()

  await page.getByLabel('Service').fill('paymnet')
  const warning = page.waitForEvent('dialog')
  await page.getByRole('button', { name: 'Add SLO' }).click()
  expect((await warning).message()).toContain('No service named paymnet')
  await page.getByText('No data from paymnet.').waitFor()
  expectNoErrors(page)
})
