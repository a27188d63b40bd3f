import { expect, test } from 'vitest'
import { readQuery } from '../../language/builder/text'
import { builderQuery, compared, kindOf, readRule, ruleName } from './ruleQuery'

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

test.each([
  ['sum_over_time(traceql({ } | count_over_time() by (name))[5m:1m])', 'spans', true],
  ['sum(count_over_time({a="b"} | pattern "<by>" [5m]))', 'log lines', false],
  ['sum by (a, c) (count_over_time({a="b"} [5m]))', 'log lines', true],
  ['sum(count_over_time({a="b"} [1h]))', undefined, false],
  ['avg_over_time({a="b"} | unwrap c | __error__="" [5m]) by (a)', undefined, true],
  ['up{job="or"}', undefined, true],
  ['sum(rate(a_sum[5m])) / sum(rate(a_count[5m]))', undefined, false],
])('the form reads back each rule that it writes for %s', (values, counts, isGrouped) => {
  expect(kindOf(values, false)).toMatchObject({ counts, isGrouped })
  let expression = values
  for (const operator of ['<', '>', '==', '!=', '<=', '>=']) {
    for (const firesWithoutData of [true, false]) {
      const comparison = { operator, threshold: 1 }
      expression = compared(expression, false, comparison, firesWithoutData)
      expect(readRule(expression, false)).toMatchObject({ values, comparison, firesWithoutData })
    }
  }
})

test.each(['sum(count_over_time({a="b"} [5m])) / sum(count_over_time({a="c"} [5m]))', 'a unless b'])(
  'the form leaves missing data to the author of %s',
  (values) => expect(kindOf(values, false)).toBeUndefined(),
)

test('a title becomes a name', () => {
  expect(ruleName('Number of error logs with “card”')).toBe('NumberOfErrorLogsWithCard')
})
