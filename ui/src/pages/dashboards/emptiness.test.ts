import { expect, test, vi } from 'vitest'

vi.mock('../../api/prometheus', () => ({
  fetchMetricLabelValues: () => Promise.resolve(['up', 'node_cpu_seconds_total']),
}))
const { isTooEarly, metricsIn, whyEmpty } = await import('./emptiness')

test('metrics of a query are found', () => {
  const query =
    'sum by (job, mode) (rate(node_cpu_seconds_total{mode!="idle"}[5m])) / on (job) group_left (x) count by (job) (up == bool 1) or job:rate:sum5m offset 1d'
  expect(metricsIn(query)).toEqual(['node_cpu_seconds_total', 'up', 'job:rate:sum5m'])
  expect(metricsIn('histogram_quantile(0.99, sum(rate(a_bucket[5m])) by (le)) * 1e3')).toEqual(['a_bucket'])
})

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
