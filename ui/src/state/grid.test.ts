import { expect, test } from 'vitest'
import { gridOf, runsOf } from './grid'
import { wallClock } from './zone'

const DAY_MS = 86_400_000
const ZONES = ['UTC', 'Europe/Berlin', 'America/New_York', 'Asia/Kathmandu']
/** Ranges around both changes of the clocks, which begin and end at odd times. */
const RANGES = ['2026-03-05', '2026-10-20'].flatMap((day) =>
  [0, 0.37, 13.001].flatMap((late) =>
    [0.01, 1, 27.3].map((days) => {
      const startMs = Math.round(Date.parse(day) + late * DAY_MS)
      return { startMs, endMs: Math.round(startMs + days * DAY_MS) }
    }),
  ),
)

test.each([900, 3600, 7200, 21_600, 86_400])('steps of %d s cover each moment of a range once', (stepS) => {
  for (const zone of ZONES) {
    for (const range of RANGES) {
      const grid = gridOf(range, stepS, zone)
      const ends = grid.steps.map(({ endMs }) => endMs)
      const starts = grid.steps.map(({ endMs, lengthMs }) => endMs - lengthMs)
      expect(starts.slice(1)).toEqual(ends.slice(0, -1))
      expect(starts[0]).toBeLessThan(range.startMs)
      expect(ends[0]).toBeGreaterThanOrEqual(range.startMs)
      expect(ends.at(-1)).toBe(Math.ceil(range.endMs / 1000) * 1000)
      expect(runsOf(grid).length).toBeLessThanOrEqual(5)
      // A round time that the clocks skip is replaced by the hour after it.
      const odd = ends.slice(0, -1).filter((ms) => wallClock(ms, zone).getTime() % (stepS * 1000) !== 0)
      expect(odd.length).toBeLessThanOrEqual(stepS === 7200 ? 1 : 0)
    }
  }
})

test('the day on which summer time begins has 23 hours', () => {
  const range = { startMs: Date.parse('2026-03-28T12:00Z'), endMs: Date.parse('2026-03-31T04:00Z') }
  expect(gridOf(range, 86_400, 'Europe/Berlin').steps.map(({ lengthMs }) => lengthMs / 3_600_000)).toEqual([
    24, 23, 24, 6,
  ])
})
