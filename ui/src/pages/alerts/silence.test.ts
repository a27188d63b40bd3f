import { expect, test } from 'vitest'
import { isMatch } from '../../api/alertRules'
import type { Labels } from '../../api/series'
import { matchersFor } from './silence'

const RULE = { alertname: 'HostDown' }
const hosts = (count: number, more: Labels = {}) =>
  Array.from({ length: count }, (_, at) => ({ ...RULE, ...more, host: `db.${at}` }))

test('a silence of some alerts mutes these, and never their whole rule', () => {
  for (const alerts of [hosts(1), hosts(2), hosts(50), hosts(500, { team: 'db' })]) {
    const isMuted = (labels: Labels) => matchersFor(alerts, RULE)?.every((one) => isMatch(one, labels))
    expect(alerts.every(isMuted)).toBe(true)
    expect(isMuted({ ...RULE, host: 'db-0' })).toBe(false)
  }
  expect(matchersFor(hosts(51), RULE)).toBeUndefined()
})
