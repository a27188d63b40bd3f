import { expect, test, vi } from 'vitest'
import type { Finding, Report } from '../api/findings'
import { chartRangeOf, incidentsOf } from './findingView'

// The address needs a browser, and the axis does not depend on it.
vi.mock('../state/route.svelte', () => ({ route: {} }))

test.each([
  [[], 1000],
  [[1500, 1900], 1000],
  [[1500, 1020], 920],
  [[1500, 30], 0],
])('with onsets at %j, all charts begin at %d', (onsets, startMs) => {
  const findings = onsets.map((ms) => ({ startMs: ms, chart: { startMs: 0 } }))
  const report = { findings, scope: { range: { startMs: 1000, endMs: 2000 } } } as Report
  expect(chartRangeOf(report)).toEqual({ startMs, endMs: 2000 })
})

test('a part is on the card of its incident, unless a filter has left that out', () => {
  const findings = [{ id: 'a' }, { id: 'b', partOf: 'a' }, { id: 'c', partOf: 'hidden' }] as Finding[]
  const cards = incidentsOf(findings).map(({ finding, parts }) => [finding, ...parts].map(({ id }) => id))
  expect(cards).toEqual([['a', 'b'], ['c']])
})
