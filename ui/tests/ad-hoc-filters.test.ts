import { expect, test } from 'vitest'
import { expectNoErrors, openPage, startServer } from './harness.ts'
import { saveDashboard } from './panels.ts'

test('ad hoc filters take several values, follow the parser of a log query, and leave variables alone', async () => {
  const loki = { type: 'loki' }
  const filters = [{ key: 'host', operator: '!=|', value: 'a', values: ['a', 'b'] }]
  const list = [undefined, loki].map((datasource, at) => ({ name: `f${at}`, type: 'adhoc', datasource, filters }))
  const panels = [
    { expr: 'up' },
    { datasource: loki, expr: 'rate({a="b"} | json x="y" != "z" [1m]) / rate({a="b"}[1m])' },
    { datasource: loki, expr: 'rate({a="b"}[${__interval}])' },
  ].map((target) => ({ type: 'table', targets: [target] }))
  const page = await openPage('about:blank')
  const sent: unknown[] = []
  page.on('request', (request) => sent.push(new URL(request.url()).searchParams.get('query')))
  await page.goto(await saveDashboard((await startServer()).url, panels, { templating: { list } }))
  const expected = [
    'up{host!~"a|b"}',
    'rate({a="b"} | json x="y" | host!~"a|b" != "z" [1m]) / rate({host!~"a|b", a="b"}[1m])',
    expect.stringMatching(/^rate\(\{host!~"a\|b", a="b"\}\[\w+\]\)$/),
  ]
  await expect.poll(() => sent).toEqual(expect.arrayContaining(expected))
  expectNoErrors(page)
})
