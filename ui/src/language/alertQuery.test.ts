import { expect, test } from 'vitest'
import { alertQuery } from './alertQuery'

test('a count of spans leaves out the hints of the search', () => {
  expect(alertQuery('{ name = "with (" } with (most_recent=true)', 'traceql')).toBe(
    'sum_over_time(traceql({ name = "with (" } | count_over_time())[5m:1m])',
  )
})

test('a count of spans is over five minutes, whatever the step of its chart', () => {
  expect(alertQuery('{ } | count_over_time() by (name)', 'traceql')).toBe(
    'sum_over_time(traceql({ } | count_over_time() by (name))[5m:1m])',
  )
})

test('only the last comparison loses its bool', () => {
  expect(alertQuery('sum(up == bool 0) > bool 2', 'promql')).toBe('sum(up == bool 0) > 2')
})
