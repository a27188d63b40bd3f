import { expect, test } from 'vitest'
import { isTotal, withFixedEnds, withStepWindows } from './windows'

test.each([
  ['increase(a[$__interval])', true],
  ['count_over_time({a="b"}[${__interval}])', true],
  ['rate(a{b="increase"}[$__interval])', false],
  ['increase(a[5m])', false],
])('whether %s is a total of each step', (query, expected) => {
  expect(isTotal(query, 'promql')).toBe(expected)
})

test('only the windows of totals follow the step', () => {
  expect(withStepWindows('increase(a{b="[1d]"}[24h]) / increase(a[1w])', 'promql', 86_400)).toBe(
    'increase(a{b="[1d]"}[$__interval]) / increase(a[1w])',
  )
  expect(withStepWindows('rate(a[1d])', 'promql', 86_400)).toBe('rate(a[1d])')
})

test('the ends of the range become times', () => {
  expect(withFixedEnds('a @ start() - end @ end ( )', { startMs: 1000, endMs: 2500 })).toBe('a @ 1 - end @ 2.5')
})
