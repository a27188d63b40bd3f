import { expect, test } from 'vitest'
import { logTicks } from './logTicks'

test('ticks are round, and fewer where there is less room', () => {
  expect(logTicks(0.0168, 0.537, 130)).toEqual([0.02, 0.05, 0.1, 0.2, 0.5])
  expect(logTicks(0.0005, 17.2, 130)).toEqual([0.001, 0.01, 0.1, 1, 10])
  expect(logTicks(0, 1, 130)).toEqual([])
})
