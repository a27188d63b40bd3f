import { expect, test } from 'vitest'
import { roundTicks } from './ticks'

test('ticks are round, also after a zoom', () => {
  const values = (low: number, high: number) => roundTicks(low, high).map(({ value }) => value)
  expect(values(0, 1174)).toEqual([0, 200, 400, 600, 800, 1000])
  expect(values(67.1, 90)).toEqual([70, 75, 80, 85])
  expect(values(0, 0)).toEqual([0])
  expect(roundTicks(50, 150)[0]).toEqual({ value: 60, share: 0.1 })
})
