import { expect, test } from 'vitest'
import { frameOf, type MatrixEntry } from './series'

test('native histograms are drawn as their counts, also after floats of the same series', () => {
  const histograms: MatrixEntry['histograms'] = [[20, { count: '7', sum: '90' }]]
  const entries: MatrixEntry[] = [
    { metric: { job: 'a' }, histograms },
    { metric: { job: 'b' }, values: [[10, '1']], histograms },
  ]
  const frame = frameOf(entries, { startMs: 10_000, endMs: 20_000 }, 10)
  expect(frame.series.map(({ values }) => values)).toEqual([
    [null, 7],
    [1, 7],
  ])
  expect(frame.hasHistograms).toBe(true)
})
