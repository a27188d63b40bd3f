// Reads of a rule what its chart and its links need.

import type { ActiveAlert, Rule, RuleDefinition, RuleGroup, Silence, SilenceMatcher } from '../../api/alerts'
import type { ManagedAlert } from '../../api/routing'
import type { Labels } from '../../api/series'
import { isSpanMetric } from '../../language/alertQuery'
import { selectorOf } from '../../language/logql'
import { tokenize } from '../../language/tokens'

/** A rule with its group. */
export interface FoundRule {
  rule: Rule
  definition: RuleDefinition
  group: RuleGroup
  /** Unique among all rules; stands in the address. */
  key: string
}

/** The rules of all groups. Files and both APIs may have groups of one name, and a group may have rules of one name. */
export const rulesOf = (groups: RuleGroup[]): FoundRule[] =>
  groups.flatMap((group) =>
    group.rules.flatMap((rule, at) => {
      const definition = group.definition.rules[at]
      const same = group.rules.slice(0, at).filter((other) => other.name === rule.name).length
      const key = `${group.source}/${group.file}/${group.name}/${rule.name}${same ? `/${same + 1}` : ''}`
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

/** Annotation that pauses a rule. */
const PAUSED = 'trefoil_paused'

export const isPaused = ({ annotations }: RuleDefinition): boolean => annotations?.[PAUSED] === 'true'

/** The rule, paused or not. */
export function withPause(rule: RuleDefinition, pause: boolean): RuleDefinition {
  const { [PAUSED]: _, ...annotations } = rule.annotations ?? {}
  return { ...rule, annotations: pause ? { ...annotations, [PAUSED]: 'true' } : annotations }
}

/** Annotation of a rule whose alerts ring only if they outlive that of their cause. */
export const WAIT_FOR_CAUSE = 'trefoil_wait_for_cause'

/** Whether the Alertmanager's alert has these labels. It may know more, which the server adds to all alerts. */
const hasLabels = (alert: ManagedAlert, labels: Labels) =>
  Object.entries(labels).every(([name, value]) => (alert.labels[name] ?? '') === value)

/** Name of the person who takes care of the alert with these labels; empty if nobody does. */
export const acknowledgedBy = (labels: Labels, all: ManagedAlert[]): string =>
  all.find((one) => one.acknowledgement && hasLabels(one, labels))?.acknowledgement?.by ?? ''

/** Name of the alert that holds back one with these labels, such as `RequestsFail service=payment`; empty if none does. */
export function heldBackBy(labels: Labels, all: ManagedAlert[]): string {
  const [holder] =
    all.find((one) => one.status.inhibitedBy.length > 0 && hasLabels(one, labels))?.status.inhibitedBy ?? []
  if (holder === undefined) return ''
  const { alertname = 'another alert', ...others } = all.find((one) => one.fingerprint === holder)?.labels ?? {}
  const service = ['service_name', 'service', 'app', 'job'].find((name) => others[name])
  return service ? `${alertname} ${service}=${others[service]}` : alertname
}

/** Labels that all alerts of a rule have, also later ones: its name, and labels without a template. */
export const commonLabels = (rule: Pick<Rule, 'name' | 'labels'>): Labels => ({
  alertname: rule.name,
  ...Object.fromEntries(Object.entries(rule.labels ?? {}).filter(([, value]) => !value.includes('{{'))),
})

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

/** Lines `name: value`. Values with line breaks are written in quotes. */
export const pairsText = (pairs: Labels): string =>
  Object.entries(pairs)
    .map(([name, value]) => `${name}: ${/^\s|\s$|\n|^"/.test(value) ? JSON.stringify(value) : value}`)
    .join('\n')

/** Reads what `pairsText` writes. Throws an error that names a line without a name. */
export function pairsOf(text: string): Labels {
  const lines = text.split('\n').filter((line) => line.trim() !== '')
  return Object.fromEntries(
    lines.map((line) => {
      const [, name, value = ''] = /^\s*([a-zA-Z_]\w*)\s*:\s*(.*?)\s*$/.exec(line) ?? []
      if (name === undefined)
        throw new Error(`Write one in each line, such as team: payments. This line has no name: ${line}`)
      return [name, value.startsWith('"') ? (JSON.parse(value) as string) : value]
    }),
  )
}

export interface Condition {
  /** Left side of the comparison: what is charted. */
  query: string
  operator: string
  threshold: number | undefined
}

/** Splits `rate(…) > 5` at the comparison with a number at its end. */
export function conditionOf(query: string): Condition {
  const found = /^([^]*\S)\s*(>=|<=|==|!=|>|<)\s*(?:bool\s+)?(-?\d+(?:\.\d+)?(?:e[-+]?\d+)?)\s*$/i.exec(query)
  if (!found) return { query, operator: '', threshold: undefined }
  const [, left = '', operator = '', number] = found
  // A comparison inside of parentheses is not the last one.
  const depth = tokenize(left).reduce((sum, { text }) => sum + Number(text === '(') - Number(text === ')'), 0)
  return depth === 0
    ? { query: left, operator, threshold: Number(number) }
    : { query, operator: '', threshold: undefined }
}

/** The query with this comparison in place of the one at its end. */
export function withThreshold(text: string, operator: string, threshold: number): string {
  const { query, threshold: before } = conditionOf(text)
  const tokens = tokenize(query)
  const left = query.slice(0, tokens.at(-1)?.to)
  // These operators bind less tightly than a comparison.
  const needsParentheses = before === undefined && tokens.some((token) => /^(or|and|unless)$/i.test(token.text))
  return `${needsParentheses ? `(${left})` : left} ${operator} ${threshold}`
}

/** Whether the query reads log lines. `prefersPromql` decides for one that both languages allow: `rate({app="a"}[5m])`. */
export function isOverLogs(query: string, prefersPromql = false): boolean {
  const tokens = tokenize(query)
  const isStage = (text: string, at: number) =>
    text.startsWith('|') || (text.startsWith('!') && tokens[at - 1]?.text === '}' && tokens[at + 1]?.type === 'string')
  if (tokens.some(({ text }, at) => isStage(text, at))) return !isSpanMetric(query)
  if (prefersPromql)
    return tokens.some(({ text }, at) => /^bytes_(rate|over_time)$/.test(text) && tokens[at + 1]?.text === '(')
  const open = tokens.findIndex(({ text }) => text === '{')
  const namesMetric = /^\{\s*"[^"]*"\s*[,}]|\b__name__\b/.test(selectorOf(query))
  return tokens[open - 1]?.text === '(' && tokens.slice(open).some(({ text }) => text === '[') && !namesMetric
}

export function isMatch({ name, value, isRegex, isEqual = true }: SilenceMatcher, labels: Labels): boolean {
  const own = labels[name] ?? ''
  if (!isRegex) return (own === value) === isEqual
  // JavaScript has no inline flags.
  const pattern = value.replace(/^\(\?i\)/, '')
  try {
    return new RegExp(`^(?:${pattern})$`, pattern === value ? '' : 'i').test(own) === isEqual
  } catch {
    return !isEqual
  }
}

/** The silence that covers an alert with these labels. */
export const silenceOf = (labels: Labels, silences: Silence[]): Silence | undefined =>
  silences.find(({ status, matchers }) => status.state === 'active' && matchers.every((one) => isMatch(one, labels)))

/** Matchers as in a selector: `alertname="DiskFull", host=~"db.*"`. */
export const matchersText = (matchers: SilenceMatcher[]): string =>
  matchers
    .map(({ name, value, isRegex, isEqual = true }) => {
      const operator = isEqual ? (isRegex ? '=~' : '=') : isRegex ? '!~' : '!='
      return name + operator + JSON.stringify(value)
    })
    .join(', ')

/** Reads what `matchersText` writes. Throws an error with an example for another text. */
export function matchersOf(text: string): SilenceMatcher[] {
  const one = String.raw`\s*(\w+)\s*(=~|!~|!=|=)\s*("(?:[^"\\]|\\.)*")\s*`
  if (!new RegExp(`^${one}(,${one})*$`).test(text))
    throw new Error('Write labels with values in quotes, such as alertname="DiskFull", host=~"db.*"')
  return [...text.matchAll(new RegExp(one, 'g'))].map(([, name = '', operator = '', value = '""']) => ({
    name,
    value: JSON.parse(value) as string,
    isRegex: operator.endsWith('~'),
    isEqual: operator.startsWith('='),
  }))
}

export const stateRank = (rule: Rule): number => ['firing', 'pending', 'inactive'].indexOf(rule.state ?? 'inactive')
