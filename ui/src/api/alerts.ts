// Rules, alerts and silences, by the calls of Prometheus, Mimir and Alertmanager.

import { getJson, send } from './client'
import type { Labels } from './series'

export interface ActiveAlert {
  labels: Labels
  annotations: Labels
  state: 'firing' | 'pending' | 'inactive'
  activeAt?: string
  /** Empty for an alert of another sender. */
  value: string
  generatorURL?: string
}

export interface Comparison {
  operator: string
  threshold: number
}

/** The expression of a rule as the server has split it. */
export interface Condition {
  /** The query for a chart: the rule without its threshold. */
  values: string
  language: 'promql' | 'logql'
  /** Null if the rule has no single threshold. */
  comparison: Comparison | null
  /** The id of a unit in Grafana, or `lines`, `spans` or `/s`; empty if it is not evident. */
  unit: string
  /** Whether log lines or spans are read. */
  readsRows: boolean
  /** Null if only the text of the expression can say it. */
  firesWithoutData: boolean | null
}

export interface Rule {
  type: 'alerting' | 'recording'
  name: string
  query: string
  /** Absent for the alerts of other senders. */
  condition?: Condition | null
  /** Seconds for which the condition must hold. */
  duration?: number
  labels?: Labels
  annotations?: Labels
  alerts?: ActiveAlert[]
  state?: 'firing' | 'pending' | 'inactive'
  health: string
  lastError?: string
  lastEvaluation?: string
  /** Selectors that used to match and no longer do. */
  blind?: { selector: string; since: string; summary: string }[]
}

/** A rule as it is written in a file. */
export interface RuleDefinition {
  alert?: string
  record?: string
  expr: string
  for?: string
  keep_firing_for?: string
  labels?: Labels
  annotations?: Labels
}

/** Annotation of a rule whose alerts notify only if they outlive that of their cause. */
export const WAIT_FOR_CAUSE = 'trefoil_wait_for_cause'

/** A group as it is written in a file. Keys that the page does not know stay when it is changed. */
export interface GroupDefinition {
  name: string
  interval?: string
  rules: RuleDefinition[]
}

/** Where a group comes from: rule files on the server, or the API of one of the products. */
export type RuleSource = 'file' | 'loki' | 'prometheus'

export interface RuleGroup {
  name: string
  /** Path of the file, or namespace in the API. */
  file: string
  interval: number
  source: RuleSource
  /** The restricted user with whose policy the group is evaluated. */
  owner?: { name: string; selectors: string[]; hidden: string[] }
  definition: GroupDefinition
  /** In the order of the definition. */
  rules: Rule[]
}

export async function fetchRules(signal?: AbortSignal): Promise<RuleGroup[]> {
  return (await getJson<{ data: { groups: RuleGroup[] } }>('trefoil/api/v1/rules', {}, { signal })).data.groups
}

export interface SilenceMatcher {
  name: string
  value: string
  isRegex: boolean
  isEqual?: boolean
}

export interface Silence {
  id: string
  status: { state: 'active' | 'pending' | 'expired' }
  matchers: SilenceMatcher[]
  startsAt: string
  endsAt: string
  createdBy: string
  /** Selectors of a restricted creator. The silence mutes only alerts that match one of them. */
  selectors?: string[]
  comment: string
  /** Times between start and end at which it is in force; without them it is all the time. */
  repeats?: Repetition
  /** The present time of a repeated silence, or the next one. */
  occurrence?: { startsAt: string; endsAt: string }
}

/** `22:00` to `06:00` continues until the next morning. */
export interface Repetition {
  /** Days on which it begins; all without them. */
  weekdays?: string[]
  startTime: string
  endTime: string
  location?: string
}

const MANAGER = 'alertmanager/api/v2/'

export const fetchSilences = (signal?: AbortSignal) => getJson<Silence[]>(`${MANAGER}silences`, {}, { signal })

/** Makes a silence, or changes that with the same id. */
export async function createSilence(
  silence: Omit<Silence, 'id' | 'status' | 'occurrence'> & { id?: string },
): Promise<void> {
  const headers = { 'Content-Type': 'application/json' }
  await send(`${MANAGER}silences`, {}, { method: 'POST', headers, body: JSON.stringify(silence) })
}

export const expireSilence = (id: string) =>
  send(`${MANAGER}silence/${encodeURIComponent(id)}`, {}, { method: 'DELETE' })

/** A group that clients can change. */
export interface GroupAddress {
  source: Exclude<RuleSource, 'file'>
  namespace: string
  name: string
}

const PATHS = { loki: 'loki/api/v1/rules', prometheus: 'prometheus/config/v1/rules' }

const isSame = (one: RuleDefinition, other: RuleDefinition) => JSON.stringify(one) === JSON.stringify(other)

/**
 * Replaces `before` by `after` in a group, adds `after` without `before`, or deletes `before` without `after`. All others stay as they
 * are at this moment, whoever has changed them.
 */
export async function changeRule(
  { source, namespace, name }: GroupAddress,
  before: RuleDefinition | undefined,
  after: RuleDefinition | undefined,
): Promise<void> {
  const groups = await fetchRules()
  const found = groups.find((group) => group.source === source && group.file === namespace && group.name === name)
  const rules = [...(found?.definition.rules ?? [])]
  const at = before ? rules.findIndex((rule) => isSame(rule, before)) : rules.length
  if (at < 0) throw new Error('Somebody has changed or deleted this rule since you opened it. Open the rule again.')
  rules.splice(at, before ? 1 : 0, ...(after ? [after] : []))
  if (rules.length === 0) await deleteGroup({ source, namespace, name })
  else await saveGroup(source, namespace, { ...found?.definition, name, rules })
}

/** Makes or replaces a group, which is written as in a file. */
export const saveGroup = (source: GroupAddress['source'], namespace: string, group: object) =>
  send(
    `${PATHS[source]}/${encodeURIComponent(namespace)}`,
    {},
    // JSON is YAML, too.
    { method: 'POST', headers: { 'Content-Type': 'application/yaml' }, body: JSON.stringify(group) },
  )

export const deleteGroup = ({ source, namespace, name }: GroupAddress) =>
  send(`${PATHS[source]}/${encodeURIComponent(namespace)}/${encodeURIComponent(name)}`, {}, { method: 'DELETE' })
