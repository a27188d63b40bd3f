import { expect, test, vi } from 'vitest'

const selector = (value: string) => ({ matchers: [{ name: '__name__', type: '=', value }] })
const TREES: Record<string, object> = {
  'up{job="x"}': selector('up'),
  'go_goroutines + up': { lhs: selector('go_goroutines'), rhs: selector('up') },
  'job:rate:sum5m': selector('job:rate:sum5m'),
}

vi.mock('../../api/prometheus', () => ({
  fetchMetricLabelValues: () => Promise.resolve(['up', 'node_cpu_seconds_total']),
  parseMetricQuery: (query: string) => Promise.resolve(TREES[query]),
}))
const { isTooEarly, whyEmpty } = await import('./emptiness')

test('the reason names what is missing', async () => {
  const range = { startMs: 0, endMs: 1 }
  expect(await whyEmpty(['up{job="x"}'], range)).toMatch(/^The metrics exist/)
  expect(await whyEmpty(['go_goroutines + up'], range)).toBe('There are no samples of go_goroutines in this range.')
  expect(await whyEmpty(['job:rate:sum5m'], range)).toMatch(/recording rule/)
})

test('an integration keeps a text that explains why metrics that exist give no value', () => {
  const reason = 'The metrics exist, but no series matches the query’s labels, conditions and window.'
  expect(isTooEarly('None of these servers sets maxmemory.', reason)).toBe(false)
  expect(isTooEarly('This needs the collector stat.', reason)).toBe(true)
  expect(isTooEarly('No redis_exporter was scraped.', `${reason} A rate needs two samples.`)).toBe(true)
})
