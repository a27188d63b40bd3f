import { expect, test } from 'vitest'
import type { RuleFolder } from './grants'
import { coversStreams, defaultFolder, groupNameFor, namespaceIn, offeredFolders } from './ruleFolders'

const place = (folder: string, ...teams: string[]): RuleFolder => ({
  folder,
  selectors: teams.map((team) => `{team="${team}"}`),
  hidden: [],
})
const [shop, bank] = [place('shop', 'shop'), place('bank', 'bank')]

test('a user must choose a folder only if the folders have different policies', () => {
  expect(defaultFolder([bank, shop])).toBeUndefined()
  expect(defaultFolder([shop, place('store', 'shop')])).toBe(shop)
  expect(offeredFolders([place(''), place('shop')])).toEqual([place('')])
  expect(offeredFolders([place('', 'bank'), place('shop', 'bank', 'shop')])).toHaveLength(2)
})

test('each team has its own namespace', () => {
  const namespaces = [shop, place('', 'shop'), place(''), undefined].map((one) => namespaceIn(one, 'web'))
  expect(namespaces).toEqual(['shop/web', 'web-team-shop', 'web', 'web'])
})

test('a new rule avoids the groups that keep an earlier policy', () => {
  const widened = place('shop', 'shop', 'bank')
  const groups = [
    { name: 'alerts', owner: { name: 'ann', ...shop } },
    { name: 'alerts-2' },
    { name: 'alerts-3', owner: { name: 'ann', ...place('shop', 'bank', 'shop') } },
  ]
  const names = [shop, widened, undefined].map((policy) => groupNameFor('alerts', policy, groups))
  expect(names).toEqual(['alerts', 'alerts-3', 'alerts'])
})

test('the rule of one team does not cover another team or all streams', () => {
  expect([shop, bank, place('')].map((other) => coversStreams(shop, other))).toEqual([true, false, false])
  expect(coversStreams(place(''), shop)).toBe(true)
})
