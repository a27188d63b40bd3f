import { expect, test } from 'vitest'
import { quantileOf } from './buckets'

const quantile = (p: number, counts: Record<string, number>) =>
  quantileOf(
    p,
    Object.entries(counts).map(([le, count]) => ({ le, count })),
  )

test('a quantile is interpolated within its bucket', () => {
  const counts = { '+Inf': 100, '0.5': 40, '10': 90, '2': 80 }
  expect([0.2, 0.5, 0.85, 0.99].map((p) => quantile(p, counts))).toEqual([0.25, 0.875, 6, 10])
})

test('equal bounds are added, and falling counts are levelled', () => {
  expect(quantile(0.25, { '1': 2, '1.0': 2, '+Inf': 8 })).toBe(0.5)
  expect(quantile(0.75, { '1': 4, '2': 3, '4': 8, '+Inf': 7 })).toBe(3)
})

test('a histogram without observations or without its last bucket has no quantile', () => {
  expect(quantile(0.5, { '1': 0, '+Inf': 0 })).toBeUndefined()
  expect(quantile(0.5, { '1': 1, '2': 2 })).toBeUndefined()
  expect(quantile(0.5, { '+Inf': 1 })).toBeUndefined()
})
