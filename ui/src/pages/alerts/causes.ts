// The order of firing alerts: a cause stands above the alerts that it inhibits.

import type { ManagedAlert } from '../../api/routing'
import { type ListedRule } from '../../api/alertRules'
import { holderOf } from './rule'

export interface PlacedRule {
  found: ListedRule
  /** Whether all its alerts are held back, and it stands below their cause. */
  isEffect: boolean
}

/** Keeps the order of `rules`, but causes come first, each followed by the rules whose alerts are all held back. */
export function withCausesFirst(rules: ListedRule[], managed: ManagedAlert[]): PlacedRule[] {
  const effects = new Map<ListedRule, ListedRule[]>()
  const holders = new Map(
    rules.map((one) => [one, (one.rule.alerts ?? []).map(({ labels }) => holderOf(labels, managed)?.alertname)]),
  )
  const isHeld = (one: ListedRule) => Boolean(holders.get(one)?.length && holders.get(one)?.every(Boolean))
  const holdingNames = new Set([...holders.values()].flat())
  const causes = rules.filter((one) => holdingNames.has(one.rule.name) && !isHeld(one))
  const tops = rules.filter((one) => {
    // Only a rule that notifies can be a cause here, so rules that hold back each other stay in the list.
    const cause = isHeld(one) && causes.find((other) => holders.get(one)?.includes(other.rule.name))
    if (cause) effects.set(cause, [...(effects.get(cause) ?? []), one])
    return !cause
  })
  const isCause = (one: ListedRule) => Number(one.rule.state === 'firing' && holdingNames.has(one.rule.name))
  return tops
    .toSorted((a, b) => isCause(b) - isCause(a))
    .flatMap((found) => [
      { found, isEffect: false },
      ...(effects.get(found) ?? []).map((effect) => ({ found: effect, isEffect: true })),
    ])
}
