import { expect, test } from 'vitest'
import { readQuery } from '../../language/builder/text'
import { builderQuery, ruleName } from './ruleQuery'

test.each([
  ['sum(rate(a[5m])) > 2', 'promql', 'sum(rate(a[5m]))'],
  ['(sum(count_over_time({a="b"} [5m])) or on () vector(0)) < 1', 'logql', 'sum(count_over_time({a="b"} [5m]))'],
  ['traceql({ } | rate() by (name)) > 1', 'traceql', '{ } | rate() by (name)'],
  ['sum_over_time(traceql({ } | count_over_time())[5m:1m]) > 0', 'traceql', '{ } | count_over_time()'],
])('the builder gets the query within %s', (expression, language, text) => {
  expect(builderQuery(expression, false)).toEqual({ text, language })
})

test.each([
  '(sum(up) or on () vector(0)) < 1',
  'traceql({ } | count_over_time()) > 1',
  'sum_over_time(traceql({ } | rate())[5m:1m]) > 1',
])('the builder does not read %s, of which it would lose a part', (expression) => {
  const { text, language } = builderQuery(expression, false)
  expect(readQuery(text, language)).toBeUndefined()
})

test('a title becomes a name', () => {
  expect(ruleName('Number of error logs with “card”')).toBe('NumberOfErrorLogsWithCard')
})
