import { expect, test } from 'vitest'
import type { FoundTrace } from '../../api/tempo'
import { findSlowest } from './slowest'

const slowestOf = (newestFirst: number[], count: number) => {
  const traces = newestFirst.map((durationMs, at) => ({ id: String(at), durationMs }) as FoundTrace)
  return findSlowest(async (minMs, limit) => traces.filter((one) => one.durationMs >= minMs).slice(0, limit), count)
}

test.each([
  ['none', []],
  ['few', [3, 9, 1]],
  ['equal', new Array<number>(5000).fill(7)],
  ['scattered', Array.from({ length: 20_000 }, (_, at) => (at * 7919) % 10_007)],
  ['an old incident', Array.from({ length: 20_000 }, (_, at) => (at > 19_000 ? 3000 : 0) + ((at * 31) % 97))],
])('the slowest traces are found: %s', async (_name, durations) => {
  const { traces, mayLackSlower } = await slowestOf(durations, 20)
  expect(traces.map((one) => one.durationMs)).toEqual(durations.toSorted((a, b) => b - a).slice(0, 20))
  expect(mayLackSlower).toBe(false)
})

test('a list that may lack slower traces says so', async () => {
  const durations = Array.from({ length: 200_000 }, (_, at) => at)
  expect((await slowestOf(durations, 1)).mayLackSlower).toBe(true)
})
