import { expect, test } from 'vitest'
import { expectNoErrors, openPage, openShop } from './harness.ts'

const QUERY = '{service_name=~".+"} | trace.status = error'

/** Number of the lines whose trace has a failed span. */
function linesOfFailures(): number {
  const { spans, lines } = openShop().data
  const failed = new Set(spans.filter((span) => span.error).map((span) => span.traceId))
  return lines.filter((line) => failed.has(line.traceId)).length
}

test('the logs show the lines of failed traces, and a joined query is completed in its own language', async () => {
  const { url, startMs, endMs } = openShop()
  const range = `from=${startMs}&to=${endMs + 60_000}`
  const page = await openPage(`${url}/ui/logs?${range}&q=${encodeURIComponent(QUERY)}`)
  const count = linesOfFailures().toLocaleString('en')
  await expect.poll(() => page.locator('footer [role=status]').innerText()).toContain(`${count} lines`)
  await page.locator('.cm-content').click()
  await page.keyboard.press('End')
  await page.keyboard.type(' | trace in traceql({ rootServ')
  await page.getByRole('option', { name: /^rootServiceName/ }).waitFor()
  expectNoErrors(page)
})

test('a panel of metrics joins lines and spans', async () => {
  const { url, startMs, endMs } = openShop()
  const datasource = { type: 'prometheus' }
  const targets = [{ refId: 'A', expr: `logql(sum(count_over_time(${QUERY} [2h])))`, instant: true, datasource }]
  const layout = { gridPos: { x: 0, y: 0, w: 12, h: 6 }, fieldConfig: { defaults: { unit: 'none' } } }
  const panel = { id: 1, type: 'stat', title: 'Lines of failures', datasource, targets, ...layout }
  const board = `${url}/trefoil/api/v1/documents/dashboard/joins`
  await fetch(board, { method: 'PUT', body: JSON.stringify({ title: 'Joins', panels: [panel] }) })
  const page = await openPage(`${url}/ui/dashboards?dashboard=joins&from=${startMs}&to=${endMs + 60_000}`)
  const shown = async () => (await page.locator('main').innerText()).replaceAll(',', '')
  await expect.poll(shown).toMatch(new RegExp(`\\b${linesOfFailures()}\\b`))
  expectNoErrors(page)
  await fetch(board, { method: 'DELETE' })
})

test.each([
  ['metrics', 'logql(sum(rate({service_name=~".+"}[1m]))) > 0', 'for its series'],
  ['traces', '{ trace:id in logql({service_name=~".+"}) }', 'for its trace ids'],
])('the explanation in the %s has what the joined query reads', async (place, query, purpose) => {
  const { url, startMs, endMs } = openShop()
  const page = await openPage(`${url}/ui/${place}?from=${startMs}&to=${endMs}&q=${encodeURIComponent(query)}`)
  if (place === 'traces') await page.getByRole('button', { name: 'More actions' }).click()
  await page.getByRole('button', { name: 'Explain' }).click()
  const row = page.getByRole('row', { name: /joined logql/ })
  expect(await row.innerText()).toMatch(new RegExp(`${purpose}. At most [1-9][\\d,]* records`))
  expectNoErrors(page)
})
