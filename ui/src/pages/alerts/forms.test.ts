import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { newRotation, readRotation, withoutRotation, withRotation } from './rotationForm'
import { newRoute, readRoute, withChangedRoute, withNewRoute, withoutRoute } from './routeForm'
import { valueFormat } from './value'

const CONFIG = `# Nights.
route:
  receiver: shop
  group_by: []
  routes:
    - matchers: [severity=page] # Wakes people.
      receiver: anna
      wait_for_cause: true
    - matchers: ['{a="b",c="d"}']
      match: {team: db}
receivers:
  - name: shop
    schedule: {people: [anna], starts: 2026-01-05T09:00:00+05:00}
    webhook_configs: [{url: <secret 1>}]
  - name: anna
`

test('saving a form without a change keeps the text', () => {
  for (const path of [[], [0], [1]])
    expect(withChangedRoute(CONFIG, path, readRoute(CONFIG, path).values, path[0] ?? 0)).toBe(CONFIG)
  expect(withRotation(CONFIG, 'shop', readRotation(CONFIG, 'shop').rotation)).toBe(CONFIG)
})

test('what a form cannot show is named, and stays when the rest changes', () => {
  const { values, kept } = readRoute(CONFIG, [1])
  expect([readRoute(CONFIG, [0]).kept, kept]).toEqual([['wait_for_cause'], ['matchers', 'match']])
  const moved = withChangedRoute(CONFIG, [1], { ...values, receiver: 'null', group_by: 'a, b' }, 0)
  expect(moved).toContain('# Wakes people.')
  expect(parse(moved).route.routes[0]).toEqual({
    ...parse(CONFIG).route.routes[1],
    receiver: 'null',
    group_by: ['a', 'b'],
  })

  const { rotation, kept: others } = readRotation(CONFIG, 'shop')
  expect(others).toEqual(['starts: 2026-01-05T09:00:00+05:00', 'webhook_configs'])
  const [shop] = parse(withRotation(CONFIG, 'shop', { ...rotation, shift: '1d' })).receivers
  expect(shop.schedule).toEqual({ ...parse(CONFIG).receivers[0].schedule, shift: '1d' })
  expect(parse(withoutRotation(CONFIG, 'shop')).receivers[0]).toEqual({
    name: 'shop',
    webhook_configs: shop.webhook_configs,
  })
})

test('new routes and rotations are read back, and deleting them leaves nothing', () => {
  const values = { ...newRoute(), matchers: [{ name: 'path', operator: '=~', value: '"a\\.b", c' }], continue: true }
  const withRoute = withNewRoute(CONFIG, [0], values, 0)
  expect(readRoute(withRoute, [0, 0])).toEqual({ values, kept: [] })
  expect(withoutRoute(withRoute, [0, 0])).toBe(CONFIG)

  const rotation = {
    ...newRotation(new Date()),
    people: ['anna', '7'],
    escalation: [{ after: '5m', receiver: 'shop' }],
  }
  expect(readRotation(withRotation(CONFIG, 'new', rotation), 'new')).toEqual({ rotation, kept: [] })
  expect(withoutRotation(withRotation(CONFIG, 'new', rotation), 'new')).toBe(CONFIG)
})

test('a new rotation has begun, also early on a Monday', () => {
  const starts = (day: number, hour: number) => newRotation(new Date(2026, 0, day, hour)).starts
  expect([starts(12, 8), starts(12, 9), starts(18, 23)]).toEqual([
    '2026-01-05T09:00',
    '2026-01-12T09:00',
    '2026-01-12T09:00',
  ])
})

test.each([
  ['percentunit', 0.05, 0.648, '64.8 %'],
  ['percentunit', 2, 3, '3'],
  ['percent', 90, 93.21, '93.2 %'],
  ['s', 0.5, 0.648, '648 ms'],
  ['lines', 0, 1, '1 line'],
  ['/s', 0.1, 0.5, '0.5/s'],
  ['', 0.5, 0.648, '0.648'],
])('a value in %s with the threshold %d is readable', (unit, threshold, value, text) => {
  expect(valueFormat(unit, threshold)(value)).toBe(text)
})
