import { expect, test } from 'vitest'
import { minutesOf, valuesOf } from './historyCharts'

test('nodes share their minutes, counters become rates, and a missing size stays a gap', () => {
  const a = { node: 'a', times: [61, 121, 181], values: { n: [null, 60, 180] } }
  const b = { node: 'b', times: [170], values: { n: [5] } }
  const minutes = minutesOf([a, b])
  const figure = { title: '', names: ['n'], format: String }
  expect(minutes).toEqual([60, 120, 180])
  expect(valuesOf(a, { ...figure, isCounter: true }, minutes)).toEqual([null, 1, 2])
  expect(valuesOf(a, { ...figure, isCounter: false }, minutes)).toEqual([null, 60, 180])
  expect(valuesOf(b, { ...figure, isCounter: false }, minutes)).toEqual([null, 5, null])
})
