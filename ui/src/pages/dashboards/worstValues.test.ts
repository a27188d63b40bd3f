import { expect, test, vi } from 'vitest'
import type { Labels, MatrixEntry } from '../../api/series'
import { withExtremes } from './worstValues'

vi.mock('../../api/gridSeries', () => ({}))
vi.mock('../../api/prometheus', () => ({}))

const entry = (metric: Labels, values: number[]): MatrixEntry => ({
  metric,
  values: values.map((value, at) => [at * 300, String(value)]),
})

function shown(plain: number[], min: number[], max: number[]): number[] | undefined {
  const extremes = [entry({ job: 'a' }, min), entry({ job: 'a' }, max), entry({ job: 'b' }, [99, 99, 99])]
  const [series] = withExtremes([entry({ __name__: 'up', job: 'a' }, plain)], extremes)
  return series?.values?.map(([, value]) => Number(value))
}

test('outages and peaks between two points show, and other values stay', () => {
  expect(shown([1, 1, 1], [1, 0, 1], [1, 1, 1])).toEqual([1, 0, 1])
  expect(shown([5, 5, 5], [5, 4, 5], [5, 9, 5])).toEqual([5, 9, 5])
  expect(shown([1, 3, 5], [1, 2, 4], [1, 3, 5])).toEqual([1, 3, 5])
  expect(shown([1, 1, 1], [1, 1, 0], [1, 1, 1])).toEqual([1, 1, 0, 1])
})
