import { expect, test } from 'vitest'
import { linesOf } from '../logql'
import { withGrouping } from '../promql'
import { spansetOf, withCondition } from '../traceql'
import { formulaProblem, readFormula, withOperand, writeFormula } from './formula'

const OPERANDS = {
  promql: ['sum(rate(a{b=") or ("}[5m]))', 'sum(rate(a_sum[5m])) / sum(rate(a_count[5m]))'],
  logql: ['sum(rate({a="b"} |= "(" [5m]))', 'avg_over_time({a="b"} | unwrap duration(c) | __error__="" [5m]) by ()'],
  traceql: ['{ status = error } | rate()', '{ } | rate()'],
}

test.each(['promql', 'logql', 'traceql'] as const)('formulas in %s are read back', (language) => {
  for (const arithmetic of ['A / B', '100 * (1 - A / B)', 'A / (A + B)', '(A - B) / 0.5']) {
    const formula = { operands: OPERANDS[language], arithmetic }
    expect(readFormula(writeFormula(formula, language), language)).toEqual(formula)
  }
})

test.each(['(a or b) / (c)', '(a) / on (x) (b)', '(a) > (b)', '(a) / (b) # note', '(a', '1 + 2', ''])(
  'the builder does not take %s for a formula, of which it would lose a part',
  (text) => expect(readFormula(text, 'promql')).toBeUndefined(),
)

test.each(['A /', 'A / C', 'A B', '(A', 'A)', '2'])('the arithmetic %s is rejected', (arithmetic) => {
  expect(formulaProblem({ operands: ['a', 'b'], arithmetic })).toContain('Combine A, B')
})

test('all queries of a formula get the same groups and window', () => {
  const rates = { operands: ['rate(a[5m])', 'rate(b[5m])'], arithmetic: 'A / B' }
  expect(withOperand(rates, 0, 'rate(a[1h])', 'promql').operands[1]).toBe('rate(b[1h])')
  const formula = { operands: ['sum(a)', 'max(b)'], arithmetic: 'A / B' }
  expect(withOperand(formula, 0, 'sum by (c) (a)', 'promql').operands[1]).toBe('max by (c) (b)')
  expect(withGrouping('sum(a{d="by (e)"}) / max(b) by (f)', 'c')).toBe('sum by (c) (a{d="by (e)"}) / max(b) by (f, c)')
})

test('a formula leads to the lines and spans of its first query', () => {
  const text = (language: 'logql' | 'traceql') =>
    writeFormula({ operands: OPERANDS[language], arithmetic: '1 - (A / B)' }, language)
  expect([linesOf(text('logql')), spansetOf(text('traceql'))]).toEqual(['{a="b"} |= "("', '{ status = error }'])
  expect(withCondition('{ .a || .b && .c = "x&&y" }', '.d')).toBe('{ (.a || .b && .c = "x&&y") && .d }')
})
