// Routes and receivers of the Alertmanager, and the configuration that they come from.

import { getJson, send } from './client'
import type { Labels } from './series'

export interface RouteNode {
  matchers: string[]
  receiver: string
  /** Labels by which alerts are grouped; null for all. */
  groupBy: string[] | null
  groupWait: string
  groupInterval: string
  repeatInterval: string
  muteTimeIntervals: string[]
  activeTimeIntervals: string[]
  continue: boolean
  /** Whether the alert in question goes to its receiver. */
  isChosen: boolean
  /** Labels of the alert's group, where it is chosen. */
  group: Labels | null
  routes: RouteNode[]
}

export interface Receiver {
  name: string
  /** Receivers that take turns in getting its notifications; null without a schedule. */
  people: string[] | null
  escalation: { after: string; receiver: string }[]
  /** Whether it is empty on purpose, like `null`. */
  discards: boolean
  /** Each name is a kind with a position, such as `slack[0]`. */
  integrations: { name: string; target: string; sendsResolved: boolean }[]
}

/** Times as in Alertmanager's configuration. An empty list stands for all. */
export interface Interval {
  times: { start_time: string; end_time: string }[]
  weekdays: string[]
  days_of_month: string[]
  months: string[]
  years: string[]
  location: string
}

export interface NamedIntervals {
  name: string
  isNow: boolean
  intervals: Interval[]
}

export interface Routing {
  route: RouteNode
  receivers: Receiver[]
  timeIntervals: NamedIntervals[]
}

/** YAML with placeholders such as `<secret 1>`, which keep their value when it is saved. */
export interface ManagerText {
  text: string
  templates: Record<string, string>
  version: number
}

export interface ManagerConfig extends ManagerText {
  /** Whether the tenant has set it; otherwise it is that of the server. */
  isOwn: boolean
  /** Whether the server lets this caller set one. */
  canChange: boolean
  /** Why it does not, with the setting that decides; empty if it does. */
  refusal: string
  /** The file or setting with the operator's configuration, which one of the tenant replaces; empty without one. */
  serverSource: string
  /** File of the server's configuration; empty without one. */
  file: string
  /** Parts of the configuration that do not work as they are written. */
  problems: string[]
  /** People on call who cannot be notified. */
  onCallProblems: string[]
  /** Whether rules also send their alerts to other Alertmanagers. */
  hasExternal: boolean
  /** Labels that the server adds to the alerts of all rules. */
  externalLabels: Labels
  routing: Routing
}

const PATH = 'trefoil/api/v1/alertmanager'
const JSON_BODY = { 'Content-Type': 'application/json' }

export const fetchManagerConfig = (signal?: AbortSignal) => getJson<ManagerConfig>(PATH, {}, { signal })

export const saveManagerConfig = (config: ManagerText) =>
  send(PATH, {}, { method: 'PUT', headers: JSON_BODY, body: JSON.stringify(config) })

/** Deletes the configuration of the tenant, so that the server's counts again. */
export const deleteManagerConfig = () => send('api/v1/alerts', {}, { method: 'DELETE' })

/** The routes of `config`, or those in force, and the way of an alert with `labels`. */
export const previewRouting = (config?: ManagerText, labels?: Labels, signal?: AbortSignal) =>
  getJson<Routing>(
    `${PATH}/preview`,
    {},
    { method: 'POST', headers: JSON_BODY, body: JSON.stringify({ config, labels }), signal },
  )

/** The receivers that would get the alert of a rule with these labels, as far as the caller may see them. */
export const fetchReceiversOf = (labels: Labels, signal?: AbortSignal) =>
  getJson<Pick<Receiver, 'name' | 'discards'>[]>(
    'alertmanager/api/v2/receivers',
    { labels: JSON.stringify(labels) },
    { signal },
  )

export interface TestResult {
  integration: string
  status: 'ok' | 'failed'
  answer?: string
  error?: string
}

/** Sends a test alert to all integrations of a receiver. */
export const testReceiver = (name: string) =>
  getJson<TestResult[]>(`alertmanager/api/v2/receivers/${encodeURIComponent(name)}/test`, {}, { method: 'POST' })

/** An alert as the Alertmanager knows it. */
export interface ManagedAlert {
  labels: Labels
  annotations: Labels
  startsAt: string
  generatorURL: string
  receivers: { name: string }[]
  acknowledgement?: { by: string; time: string }
  fingerprint: string
  status: { state: string; silencedBy: string[]; inhibitedBy: string[] }
}

/** All alerts, or those that a selector such as `{alertname="A"}` chooses. */
export const fetchManagedAlerts = (signal?: AbortSignal, selector = '') =>
  getJson<ManagedAlert[]>('alertmanager/api/v2/alerts', { filter: selector || undefined }, { signal })

/** A notification that was sent, or should have been. */
export interface Notification {
  time: string
  receiver: string
  integration: string
  /** `held` for alerts that wait for their cause. */
  status: 'firing' | 'resolved' | 'test' | 'held'
  reason: string
  /** Number of alerts. Large groups have more than are listed. */
  alerts: number
  firing: Labels[]
  resolved: Labels[]
  answer: string | null
  error: string | null
}

/** The newest notifications. `filter` has matchers for the labels of an alert, such as `host="a"`. */
export async function fetchNotifications(
  question: { receiver?: string; filter?: string; limit?: number },
  signal?: AbortSignal,
): Promise<Notification[]> {
  const params = Object.fromEntries(Object.entries(question).filter(([, value]) => value !== ''))
  const answer = await getJson<{ notifications: Notification[] }>('trefoil/api/v1/notifications', params, { signal })
  return answer.notifications
}
