import { expect, test } from 'vitest'
import { unitFormat } from '../state/units'
import { isolatedPoints, stackedValues, tickLabels } from './chartValues'

test('a gap stays a gap in a stack, and hidden series add nothing', () => {
  const series = (values: (number | null)[], hidden = false) => ({ name: '', colour: '', values, hidden })
  const stack = stackedValues([series([100, null, null, 100]), series([7, 7, 7, 7], true), series([1, 1, null, 0])])
  expect([stack[0], stack[2]]).toEqual([
    [100, null, null, 100],
    [101, 1, null, 100],
  ])
  expect(isolatedPoints([0, null, 1, 1, null, 2, null])).toEqual([0, 5])
})

test('the labels of an axis differ', () => {
  const labels = (ticks: number[], unit: string, decimals?: number) =>
    tickLabels(ticks, unitFormat(unit, decimals)).join(' | ')
  expect(labels([0, 0.5, 1], 's')).toBe('0 s | 500 ms | 1 s')
  expect(labels([1.9995, 2, 2.0005], '')).toBe('1.9995 | 2 | 2.0005')
  expect(labels([0.9991, 0.9992, 0.9993], 'percentunit')).toBe('99.91 % | 99.92 % | 99.93 %')
  expect(labels([1_000_000, 1_000_050], 'short')).toBe('1M | 1.00005M')
  expect(labels([2 ** 31, 2 ** 31 + 4096, 2 ** 31 + 8192], 'bytes')).toBe('2 GiB | +4 KiB | +8 KiB')
  expect(labels([2.2, 2.3, 2.4], '', 0)).toBe('2.2 | 2.3 | 2.4')
})
