import { expect, test } from 'vitest'
import { withEmptyRows } from './durationRows'

test('empty buckets keep their rows', () => {
  const rows = withEmptyRows([8, 0, 1].map((bound) => ({ bound, counts: [5] })))
  expect(rows.map(({ bound, counts }) => `${bound}:${counts.join()}`)).toEqual(['0:5', '1:5', '2:0', '4:0', '8:5'])
})
