import { expect, test } from 'vitest'
import { metricKind, queryFor } from './promql'

test('queries suit the kind of the metric', () => {
  expect(queryFor('requests_total', metricKind('requests_total', undefined))).toBe(
    'sum(rate(requests_total[$__rate_interval]))',
  )
  expect(queryFor('up', metricKind('up', 'gauge'))).toBe('up')
  expect(queryFor('took_seconds_bucket', metricKind('took_seconds_bucket', undefined))).toBe(
    'histogram_quantile(0.95, sum by (le) (rate(took_seconds_bucket[$__rate_interval])))',
  )
  expect(queryFor('took.seconds', 'gauge')).toBe('{"took.seconds"}')
})
