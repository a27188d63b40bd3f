import { expect, test } from 'vitest'
import { expectNoErrors, openPage, startServer } from './harness.ts'

const MINUTE_MS = 60_000
const MINUTES = 180

/** For two minutes in each half hour, and once for a quarter of an hour. */
const isSlow = (minute: number) => [5, 6].includes(minute % 30) || (minute >= 72 && minute < 87)

test('a longer time makes a noisy rule quiet, and the page shows it before', async () => {
  const server = await startServer(['alertmanager.webhook_url=http://127.0.0.1:9/'])
  const lastMs = Math.floor(Date.now() / MINUTE_MS) * MINUTE_MS
  const timeMs = (minute: number) => lastMs - (MINUTES - 1 - minute) * MINUTE_MS
  const dataPoints = Array.from({ length: MINUTES }, (_, minute) => ({
    timeUnixNano: `${timeMs(minute)}000000`,
    asDouble: isSlow(minute) ? 9.5 : 0.1,
  }))
  const metrics = [{ name: 'latency', gauge: { dataPoints } }]
  const post = async (path: string, type: string, body: object) => {
    const headers = { 'Content-Type': type }
    const answer = await fetch(`${server.url}/${path}`, { method: 'POST', headers, body: JSON.stringify(body) })
    expect(answer.ok).toBe(true)
  }
  const saveRule = (interval: string, expr: string) => {
    const group = { name: 'g', interval, rules: [{ alert: 'Slow', expr }] }
    return post('prometheus/config/v1/rules/web', 'application/yaml', group)
  }
  await post('otlp/v1/metrics', 'application/json', { resourceMetrics: [{ scopeMetrics: [{ metrics }] }] })
  // The page lists the rules that have fired, and only the server writes their history.
  await saveRule('1s', 'vector(1)')
  const noise = async () => (await fetch(`${server.url}/trefoil/api/v1/noise`)).text()
  await expect.poll(noise, { timeout: 20_000 }).toContain('"alerts":1')
  await saveRule('1m', 'latency > 5')

  const page = await openPage(`${server.url}/ui/alerts?view=noise`)
  await page.getByRole('button', { name: 'Tune Slow' }).click()
  const dialog = page.getByRole('dialog', { name: 'Tune Slow' })
  await dialog.getByText('7 alerts caused 14 notifications.').waitFor()
  await dialog.getByLabel('Drag the threshold').fill('20')
  await dialog.getByText('0 notifications instead of 14').waitFor()
  await dialog.getByLabel('Drag the threshold').fill('5')
  await dialog.getByLabel('Drag the pending period').fill('5')
  await dialog.getByText('2 notifications instead of 14, and 1 alert instead of 7.').waitFor()
  await dialog.getByText('5 min later').waitFor()
  await dialog.getByRole('button', { name: 'Save' }).click()
  await dialog.waitFor({ state: 'detached' })
  const stored = await fetch(`${server.url}/trefoil/api/v1/rules`)
  const { data } = (await stored.json()) as { data: { groups: { definition: { rules: object[] } }[] } }
  expect(data.groups[0]?.definition.rules).toEqual([{ alert: 'Slow', expr: 'latency > 5', for: '5m' }])
  expectNoErrors(page)
})
