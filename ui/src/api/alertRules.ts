// Lists of rules and their alerts, with the silences that cover these.

import type { ActiveAlert, GroupAddress, Rule, RuleDefinition, RuleGroup, Silence, SilenceMatcher } from './alerts'
import type { ManagedAlert } from './routing'
import type { Labels } from './series'

/** A rule with its group. */
export interface FoundRule {
  rule: Rule
  definition: RuleDefinition
  group: RuleGroup
  /** Unique among all rules; is in the URL. */
  key: string
}

/** `earlier` counts the rules of the same name before this one in its group. */
const ruleKey = (source: string, file: string, group: string, rule: string, earlier: number): string =>
  `${source}/${file}/${group}/${rule}${earlier > 0 ? `/${earlier + 1}` : ''}`

/** The key of the rule that was last added to a group under `rule`. Without `groups`, it is that of the first of this name. */
export function newestKey(groups: RuleGroup[], { source, namespace, name }: GroupAddress, rule: string): string {
  const group = groups.find((one) => one.source === source && one.file === namespace && one.name === name)
  return ruleKey(source, namespace, name, rule, (group?.rules.filter((one) => one.name === rule).length ?? 0) - 1)
}

/** The rules of all groups. Files and both APIs may have groups of one name, and a group may have rules of one name. */
export const rulesOf = (groups: RuleGroup[]): FoundRule[] =>
  groups.flatMap((group) =>
    group.rules.flatMap((rule, at) => {
      const definition = group.definition.rules[at]
      const same = group.rules.slice(0, at).filter((other) => other.name === rule.name).length
      const key = ruleKey(group.source, group.file, group.name, rule.name, same)
      return definition ? [{ rule, definition, group, key }] : []
    }),
  )

/** A rule of this server, or the alerts of one name that come from elsewhere. */
export type ListedRule = FoundRule | { rule: Rule; key: string; definition?: undefined; group?: undefined }

/** The rules, followed by the alerts that only the Alertmanager knows: those of other senders, and built-in ones. */
export function withPostedAlerts(rules: FoundRule[], managed: ManagedAlert[]): ListedRule[] {
  // The Alertmanager's copy can have more labels, so it is looked up by the label names of each rule's alerts.
  const keyOf = (labels: Labels, names: string[]) => JSON.stringify(names.map((name) => [name, labels[name] ?? '']))
  const [own, shapes] = [new Set<string>(), new Map<string, string[]>()]
  for (const { labels, state } of rules.flatMap(({ rule }) => rule.alerts ?? [])) {
    const names = Object.keys(labels)
    shapes.set(names.join(), names)
    if (state === 'firing') own.add(keyOf(labels, names))
  }
  const posted = new Map<string, ActiveAlert[]>()
  for (const { labels, annotations, startsAt, generatorURL } of managed) {
    if ([...shapes.values()].some((names) => own.has(keyOf(labels, names)))) continue
    const alerts = posted.get(labels.alertname ?? '') ?? []
    alerts.push({ labels, annotations, state: 'firing', activeAt: startsAt, value: '', generatorURL })
    posted.set(labels.alertname ?? '', alerts)
  }
  const others = [...posted].map(([name, alerts]): ListedRule => ({
    rule: { type: 'alerting', name, query: '', alerts, state: 'firing', health: 'ok' },
    key: `posted/${name}`,
  }))
  return [...rules, ...others]
}

/** The alerts of a rule that are in `state` and not silenced. Every count of alerts counts these. */
export const unsilenced = (rule: Rule, silences: Silence[], state: ActiveAlert['state']): ActiveAlert[] =>
  judged(rule, silences).flatMap(({ alert, silence }) => (alert.state === state && !silence ? [alert] : []))

/** An alert with the silence that covers it. */
export interface JudgedAlert {
  alert: ActiveAlert
  silence: Silence | undefined
}

/** The alerts of a rule: those that notify come first, then the oldest. */
export const judged = (rule: Rule, silences: Silence[]): JudgedAlert[] =>
  (rule.alerts ?? [])
    .map((alert) => ({ alert, silence: silenceOf(alert.labels, silences) }))
    .toSorted(
      (a, b) =>
        Number(a.silence !== undefined) - Number(b.silence !== undefined) ||
        a.alert.state.localeCompare(b.alert.state) ||
        (a.alert.activeAt ?? '').localeCompare(b.alert.activeAt ?? ''),
    )

/** Each matcher of each silence is tested against thousands of alerts. An invalid expression is null, and matches nothing. */
const expressions = new WeakMap<SilenceMatcher, RegExp | null>()

function expressionOf({ value }: SilenceMatcher): RegExp | null {
  // JavaScript has no inline flags.
  const pattern = value.replace(/^\(\?i\)/, '')
  try {
    return new RegExp(`^(?:${pattern})$`, pattern === value ? '' : 'i')
  } catch {
    return null
  }
}

export function isMatch(matcher: SilenceMatcher, labels: Labels): boolean {
  const { name, value, isRegex, isEqual = true } = matcher
  const own = labels[name] ?? ''
  if (!isRegex) return (own === value) === isEqual
  if (!expressions.has(matcher)) expressions.set(matcher, expressionOf(matcher))
  return (expressions.get(matcher)?.test(own) ?? false) === isEqual
}

/** The silence that covers an alert with these labels. */
export const silenceOf = (labels: Labels, silences: Silence[]): Silence | undefined =>
  silences.find(({ status, matchers }) => status.state === 'active' && matchers.every((one) => isMatch(one, labels)))
