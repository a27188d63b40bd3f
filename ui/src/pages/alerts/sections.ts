// Divides the list of rules into sections: by rule group, or by a label of their alerts.

import { isMatch, type ListedRule } from '../../api/alertRules'
import type { ActiveAlert, SilenceMatcher } from '../../api/alerts'
import { labelsOf } from '../../components/delivery/routing'
import { groupBy, matchersOf } from './rule'
import { equalMatchers } from './silence'

export interface Section {
  key: string
  /** Empty for the only section of a list that is not divided. */
  title: string
  /** The condition that its alerts meet. */
  scope: SilenceMatcher[]
  rules: ListedRule[]
}

/** Reads `team=db` or `host=~"db.*"`. Throws an error with an example for another text. */
export function filterOf(text: string): SilenceMatcher[] {
  if (text.trim() === '') return []
  return /"|[=!]~|!=/.test(text) ? matchersOf(text) : equalMatchers(labelsOf(text))
}

export const alertsOf = (rules: ListedRule[]): ActiveAlert[] => rules.flatMap(({ rule }) => rule.alerts ?? [])

function withAlerts(found: ListedRule, alerts: ActiveAlert[], key = found.key): ListedRule {
  const state = alerts.some((alert) => alert.state === 'firing') ? 'firing' : 'pending'
  return { ...found, key, rule: { ...found.rule, alerts, state } }
}

/** The rules that have alerts which meet `filter`, with only these alerts. */
export function filtered(rules: ListedRule[], filter: SilenceMatcher[]): ListedRule[] {
  if (filter.length === 0) return rules
  return rules.flatMap((found) => {
    const alerts = alertsOf([found]).filter(({ labels }) => filter.every((one) => isMatch(one, labels)))
    return alerts.length > 0 ? [withAlerts(found, alerts)] : []
  })
}

/** One section for each value of the label `name`. Those with most alerts come first. */
export function byLabel(rules: ListedRule[], name: string): Section[] {
  const parts = rules.flatMap((found) =>
    [...groupBy(alertsOf([found]), ({ labels }) => labels[name] ?? '')].map(([value, alerts]) => ({
      value,
      found: withAlerts(found, alerts, `${found.key}/${name}=${value}`),
    })),
  )
  return [...groupBy(parts, ({ value }) => value)]
    .map(([value, own]) => ({
      key: `${name}=${value}`,
      title: value ? `${name}=${value}` : `without ${name}`,
      scope: equalMatchers({ [name]: value }),
      rules: own.map(({ found }) => found),
    }))
    .map((section) => ({ section, count: alertsOf(section.rules).length }))
    .toSorted((a, b) => b.count - a.count || a.section.key.localeCompare(b.section.key))
    .map(({ section }) => section)
}

/** One section for each rule group, in the order of their first rules. */
export const byGroup = (rules: ListedRule[]): Section[] =>
  [...groupBy(rules, ({ group }) => JSON.stringify([group?.source, group?.file, group?.name]))].map(([key, own]) => ({
    key,
    title: `${own[0]?.group?.name} in ${own[0]?.group?.file}`,
    scope: [],
    rules: own,
  }))
