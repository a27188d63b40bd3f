import { describe, expect, test } from 'vitest'
import { choicesFor, withChoice } from './choices'
import { emptyModel } from './model'
import { writeQuery } from './text'

describe('aggregations suit the type of a metric', () => {
  const types = { done: 'counter', used: 'gauge', native: 'histogram', classic: 'histogram' }
  const metadata = Object.fromEntries(Object.entries(types).map(([name, type]) => [name, [{ type, help: '' }]]))
  test.each([
    ['done', 'Rate', 'sum(rate(done[5m]))'],
    ['used', 'Maximum', 'max(used)'],
    ['used', 'Rate', undefined],
    ['native', 'p99', 'histogram_quantile(0.99, sum(rate(native[5m])))'],
    ['native', 'Average', 'histogram_avg(sum(rate(native[5m])))'],
    ['native', 'Request rate', 'histogram_count(sum(rate(native[5m])))'],
    ['classic_count', 'p50', 'histogram_quantile(0.5, sum by (le) (rate(classic_bucket[5m])))'],
    ['classic_bucket', 'Average', 'sum(rate(classic_sum[5m])) / sum(rate(classic_count[5m]))'],
    ['classic_sum', 'Request rate', 'sum(rate(classic_count[5m]))'],
  ])('%s: %s', (metric, label, expected) => {
    const model = { ...emptyModel('promql'), metric, window: '5m' }
    const choice = choicesFor(model, { names: ['classic_bucket'], metadata }).find((one) => one.label === label)
    expect(choice && writeQuery(withChoice(model, choice))).toBe(expected)
  })
})
