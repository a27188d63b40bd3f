import { expect, test } from 'vitest'
import type { ManagedAlert } from '../../api/routing'
import { withCausesFirst } from './causes'
import { withPostedAlerts } from '../../api/alertRules'

/** Takes the name of each alert with that of its holder, and marks effects with `>`. */
function order(alerts: Record<string, string>): string[] {
  const managed = Object.entries(alerts).map(([alertname, holder]): ManagedAlert => ({
    labels: { alertname },
    annotations: {},
    startsAt: '',
    generatorURL: '',
    receivers: [],
    fingerprint: alertname,
    status: { state: 'active', silencedBy: [], inhibitedBy: holder ? [holder] : [] },
  }))
  const placed = withCausesFirst(withPostedAlerts([], managed), managed)
  return placed.map(({ found, isEffect }) => (isEffect ? '>' : '') + found.rule.name)
}

test('a cause stands above the alerts that it inhibits', () => {
  expect(order({ Checkout: 'Db', Disk: '', Db: '', Web: 'Db' })).toEqual(['Db', '>Checkout', '>Web', 'Disk'])
})

test('alerts that hold back each other are all listed', () => {
  expect(order({ A: 'B', B: 'A', C: 'gone' })).toEqual(['A', 'B', 'C'])
})
