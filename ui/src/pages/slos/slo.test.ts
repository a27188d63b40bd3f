import { expect, test, vi } from 'vitest'
import type { RuleGroup } from '../../api/alerts'
import type { Labels } from '../../api/series'
import { BUDGET, fetchStates, selectorOf, slosOf, TARGET } from './slo'

vi.mock('../../api/prometheus', () => {
  const budget = (labels: Labels, value: number) => ({ labels: { slo: 'web', service: 'web', ...labels }, value })
  const budgets = [budget({ k8s_team: 'shop' }, -9), budget({ team: 'bank' }, 0.5), budget({}, 1)]
  return { fetchValues: (query: string) => Promise.resolve(query === 'slo:budget_left:ratio' ? budgets : []) }
})

/** A group with the SLO `web`, whose owner has the `selectors`. */
function group(file: string, selectors: string[], more: Labels = {}): RuleGroup {
  const labels = { slo: 'web', service: 'web', window: '30d', ...more }
  return {
    name: 'g',
    file,
    interval: 60,
    source: 'prometheus',
    ...(selectors.length > 0 && { owner: { name: 'ada', selectors, hidden: [] } }),
    definition: { name: 'g', rules: [] },
    rules: [{ type: 'recording', name: TARGET, query: 'vector(0.99)', labels, health: 'ok' }],
  }
}

const GROUPS = [
  group('all', []),
  group('bank', ['{team=~"bank|pay"}'], { team: 'bank' }),
  group('shop', ['{k8s.team="shop", env="a"}', '{env="b", "k8s.team" = `shop`}']),
]

test('SLOs with the same name and different owners have their own budgets', async () => {
  const states = await fetchStates(slosOf(GROUPS), new AbortController().signal)
  expect([...states.values()].map(({ budgetLeft }) => budgetLeft)).toEqual([1, 0.5, -9])
})

test('charts select by the name, and by the labels in which SLOs of that name differ', () => {
  const selectors = (groups: RuleGroup[]) => slosOf(groups).map((slo) => selectorOf(BUDGET, slo))
  expect(selectors(GROUPS.slice(1, 2))).toEqual([`${BUDGET}{slo="web"}`])
  expect(selectors(GROUPS.slice(0, 2))).toEqual([`${BUDGET}{slo="web", team=""}`, `${BUDGET}{slo="web", team="bank"}`])
})
