import { expect, test } from 'vitest'
import type { RouteNode } from '../../api/routing'
import { destinationOf } from './destination'
import { intervalText, isMuted, labelsOf, labelsText, timingText } from './routing'

test('labels are read as people type them', () => {
  const labels = { severity: 'page', team: 'data base', note: 'a "b"', path: '/x=y' }
  expect(labelsOf('severity=page, team="data base" note="a \\"b\\"",path=/x=y')).toEqual(labels)
  expect(labelsOf(labelsText(labels))).toEqual(labels)
  expect(labelsOf('  ')).toEqual({})
  for (const wrong of ['severity', 'a="b', '=b', 'a b=c']) expect(() => labelsOf(wrong)).toThrow('severity=page')
})

test('a route finds a missing label under its alias, as on the server', () => {
  const shop = { matchers: ['namespace="shop"'], receiver: 'shop', routes: [] }
  const root = { matchers: [], receiver: 'default', routes: [shop] } as unknown as RouteNode
  expect(destinationOf(root, { k8s_namespace_name: 'shop' }).receivers).toEqual(['shop'])
  expect(destinationOf(root, { k8s_namespace_name: 'shop', namespace: 'bank' }).receivers).toEqual(['default'])
})

test('intervals and timing are words', () => {
  const always = { times: [], weekdays: [], days_of_month: [], months: [], years: [], location: '' }
  expect(intervalText(always)).toBe('always (UTC)')
  const times = [{ start_time: '09:00', end_time: '17:00' }]
  const work = { ...always, weekdays: ['monday:friday'], days_of_month: ['1:7'], times, location: 'Europe/Berlin' }
  expect(intervalText(work)).toBe('monday to friday, on day 1 to 7 of the month, 09:00–17:00 (Europe/Berlin)')
  const root = { groupBy: ['job'], groupWait: '30s', groupInterval: '5m', repeatInterval: '4h' } as RouteNode
  expect(timingText(root)).toBe('group by job · group wait 30s · group interval 5m · repeat interval 4h')
  expect(timingText({ ...root, groupBy: null, groupWait: '0s' }, root)).toBe('no grouping · group wait 0s')
})

test('a route is muted in its mute times, and outside of its active times', () => {
  const intervals = [
    { name: 'night', isNow: true, intervals: [] },
    { name: 'office', isNow: false, intervals: [] },
  ]
  const muted = (mute: string[], active: string[]) =>
    isMuted({ muteTimeIntervals: mute, activeTimeIntervals: active } as unknown as RouteNode, intervals)
  expect([muted([], []), muted(['night'], []), muted(['office'], [])]).toEqual([false, true, false])
  expect([muted([], ['night']), muted([], ['office']), muted([], ['office', 'night'])]).toEqual([false, true, false])
})
