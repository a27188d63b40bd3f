import { expect, test, vi } from 'vitest'
import { stepsOf, total } from './steps'

const series = [
  { labels: { job: 'shop', service: 'cart' }, values: [5] },
  { labels: { job: 'gateway', service: 'cart' }, values: [90] },
  { labels: { job: 'gateway', service: 'assets' }, values: [10] },
  { labels: { job: 'mail' }, values: [2] },
]
vi.mock('../../api/tempo', () => ({}))
vi.mock('../../api/prometheus', () => ({
  fetchSeries: (query: string) => Promise.resolve({ times: [600], series: query.includes('_bucket') ? [] : series }),
  fetchValues: () => Promise.resolve([]),
}))
const { fetchMeasuredRequests } = await import('./requests')

test('a job counts with all its requests, unless it reports only for known services', async () => {
  const steps = stepsOf({ startMs: 0, endMs: 600_000 }, 10)
  const names = new Set(['http_requests_total'])
  const found = await fetchMeasuredRequests(names, steps, (name) => name === 'cart', new AbortController().signal)
  expect([...found].map(([name, { counts }]) => `${name} ${total(counts)}`)).toEqual(['gateway 100', 'mail 2'])
})
