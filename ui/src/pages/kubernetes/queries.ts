// The queries about a cluster. They need no recording rules, and give the same answers while two sources report one object.

import type { Labels } from '../../api/series'
import { quoted } from '../../language/tokens'

export const RESOURCES = ['cpu', 'memory'] as const
export type Resource = (typeof RESOURCES)[number]

/** Matchers for the labels that have a value. */
export const matchers = (labels: Labels): string =>
  Object.entries(labels)
    .flatMap(([name, value]) => (value ? [`${name}=${quoted(value)}`] : []))
    .join(', ')

/** Matcher for any of some names of objects, in which only the dot is special. */
export const anyOf = (label: string, names: string[]): string =>
  `${label}=~${quoted([...new Set(names)].map((name) => name.replaceAll('.', '[.]')).join('|'))}`

export const both = (...parts: string[]): string => parts.filter(Boolean).join(', ')

const POD = 'namespace, pod'
const CONTAINER = 'namespace, pod, container'

/** A metric of containers together with that of init containers. */
const ofContainers = (name: string, of: string) => `{${both(`__name__=~"kube_pod_(init_)?container_${name}"`, of)}}`

/** The owner of the ReplicaSet or Job of each pod, else its own owner. */
export function owners(of: string): string {
  const through = (kind: string, label: string) =>
    `label_join(kube_pod_owner{${both(`owner_kind="${kind}"`, of)}}, "${label}", "", "owner_name")
      * on (namespace, ${label}) group_left (owner_kind, owner_name)
      topk by (namespace, ${label}) (1, kube_${kind.toLowerCase()}_owner{${both('owner_kind!~"<none>|"', of)}})`
  return `group by (${POD}, owner_kind, owner_name) (${through('ReplicaSet', 'replicaset')} or on (${POD})
    ${through('Job', 'job_name')} or on (${POD}) kube_pod_owner{${both('owner_kind!~"<none>|Node|"', of)}})`
}

/** The usage of each container. The series of a whole pod has no container. */
export function used(resource: Resource, of: string): string {
  const selector = `{${both('container!~"POD|"', of)}}`
  const value =
    resource === 'cpu'
      ? `rate(container_cpu_usage_seconds_total${selector}[$__rate_interval])`
      : `container_memory_working_set_bytes${selector}`
  return `max by (${CONTAINER}) (${value})`
}

/** The requests or limits of each container of a pod that has not terminated. */
export const granted = (what: 'requests' | 'limits', resource: Resource, of: string): string =>
  `max by (${CONTAINER}) (kube_pod_container_resource_${what}{${both(`resource="${resource}"`, of)}})
    and on (${POD}) kube_pod_status_phase{${both('phase=~"Pending|Running"', of)}} == 1`

export const byPod = (query: string): string => `sum by (${POD}) (${query})`

export const throttled = (of: string): string =>
  `max by (${POD}) (rate(container_cpu_cfs_throttled_periods_total{${of}}[$__rate_interval])
    / (rate(container_cpu_cfs_periods_total{${of}}[$__rate_interval]) > 0))`

const REPLICAS = {
  Deployment: { wanted: 'spec_replicas', ready: 'status_replicas_available' },
  StatefulSet: { wanted: 'replicas', ready: 'status_replicas_ready' },
  DaemonSet: { wanted: 'status_desired_number_scheduled', ready: 'status_number_ready' },
}

const asWorkload = (query: string, label: string, kind: string) =>
  `max by (namespace, kind, workload) (label_replace(label_join(${query}, "workload", "", "${label}"), "kind", "${kind}", "", ""))`

export const replicas = (what: 'wanted' | 'ready', of: string): string =>
  Object.entries(REPLICAS)
    .map(([kind, names]) => asWorkload(`kube_${kind.toLowerCase()}_${names[what]}{${of}}`, kind.toLowerCase(), kind))
    .join(' or ')

/** A container that crashes runs for a moment between two waits, and is not well for that. */
const crashing = (of: string) =>
  `max_over_time(${ofContainers('status_waiting_reason', both('reason="CrashLoopBackOff"', of))}[3m])`

/** Objects that are not well, by their kind. */
export const UNHEALTHY = {
  machine: (of: string) =>
    `group by (node, condition) (kube_node_status_condition{${both('condition="Ready", status="true"', of)}} == 0
      or kube_node_status_condition{${both('condition=~".+Pressure|NetworkUnavailable", status="true"', of)}} == 1)`,
  workload: (of: string) =>
    `(${replicas('ready', of)}) < (${replicas('wanted', of)})
      or ${asWorkload(`kube_job_failed{${both('condition="true"', of)}} == 1`, 'job_name', 'Job')}`,
  pod: (of: string) =>
    `group by (${POD}) (kube_pod_status_phase{${both('phase=~"Pending|Unknown|Failed"', of)}} == 1 or ${crashing(of)}
      or kube_pod_status_ready{${both('condition="true"', of)}} == 0
        and on (${POD}) kube_pod_status_phase{${both('phase="Running"', of)}} == 1)`,
}

export const ownersOfFailedJobs = (of: string): string =>
  `kube_job_owner{${both('owner_kind="CronJob"', of)}} and on (namespace, job_name) kube_job_failed{${both('condition="true"', of)}} == 1`

/** The words of Kubernetes for why a pod is not well. */
export const reasons = (of: string): string =>
  `group by (${POD}, reason) (${ofContainers('status_waiting_reason', both('reason!="PodInitializing"', of))} == 1
    or ${crashing(of)} or kube_pod_status_reason{${of}} == 1
    or ${ofContainers('status_terminated_reason', both('reason!="Completed"', of))} == 1
    or label_replace(kube_pod_status_unschedulable{${of}} == 1, "reason", "Unschedulable", "", ""))`

/** The time at which each container last ended, with the reason, if that was after `startS`. */
export const endings = (of: string, startS: number): string =>
  `group by (${CONTAINER}, reason) (${ofContainers('status_last_terminated_reason', of)} == 1)
    * on (${CONTAINER}) group_left ()
    max by (${CONTAINER}) (${ofContainers('status_last_terminated_timestamp', of)} >= ${startS})`

export const exitCodes = (of: string, startS: number): string =>
  `max by (${CONTAINER}) (${ofContainers('status_last_terminated_exitcode', of)})
    and on (${CONTAINER}) ${ofContainers('status_last_terminated_timestamp', of)} >= ${startS}`

/** Restarts of each container in the last seconds. A pod that takes the name of another counts anew. */
export function restartCounts(of: string, lengthS: number): string {
  const over = (what: string) =>
    `${what} by (${CONTAINER}, uid) (${what}_over_time(${ofContainers('status_restarts_total', of)}[${lengthS}s]))`
  return `sum by (${CONTAINER}) (${over('max')} - ${over('min')}) > 0`
}
