// The pods and SLOs of a service.

import type { Scope } from '../../api/findings'
import { server } from '../../api/info.svelte'
import { fetchLogValues } from '../../api/loki'
import { fetchValues } from '../../api/prometheus'
import { fetchTagValues } from '../../api/tempoTags'
import { logsQuery, spansQuery } from '../../components/serviceLinks'
import { escapedRegex, quoted } from '../../language/tokens'
import { incomplete } from '../../state/incomplete.svelte'
import type { TimeRange } from '../../state/time'
import { lengthS, valueOf } from './requests'

/** Minutes at the end of the range that are read where the whole range would cost too much. */
export const RECENT_MINUTES = 5

export const recent = ({ startMs, endMs }: TimeRange): TimeRange => ({
  startMs: Math.max(startMs, endMs - RECENT_MINUTES * 60_000),
  endMs,
})

export interface Pod {
  name: string
  /** Empty if no metrics of Kubernetes know the pod. */
  namespace: string
  cores: number | undefined
  bytes: number | undefined
  restarts: number | undefined
}

/** Pods that are looked up by the names in spans and logs. */
const POD_NAMES_MAX = 100

/** The pods that the recent spans and logs of a service name, and those of a workload of its name. */
export async function fetchPods({ service, range, namespace }: Scope, signal: AbortSignal): Promise<Pod[]> {
  const { traces, logs } = server.start?.newestNs ?? {}
  const lines = `sum by (pod, k8s_pod_name) (count_over_time(${logsQuery(service)} [${RECENT_MINUTES}m]))`
  const [ofSpans, ofLogs] = await Promise.all([
    traces ? fetchTagValues('resource.k8s.pod.name', recent(range), spansQuery(service), signal) : [],
    logs ? fetchLogValues(lines, range.endMs, { signal }) : [],
  ])
  const named = [...ofSpans.map(({ value }) => value), ...ofLogs.map(({ labels }) => labels.pod ?? labels.k8s_pod_name)]
  const names = [...new Set(named.flatMap((name) => name || []))]
  // Kubernetes makes the suffixes of pods without vowels, so those of `cart-admin` do not match `cart`.
  const ofWorkload = `${escapedRegex(service)}-([0-9]+|([b-df-hj-np-tv-z0-9]{6,10}-)?[b-df-hj-np-tv-z0-9]{5})`
  const others = names.filter((name) => !new RegExp(`^${ofWorkload}$`).test(name))
  if (others.length > POD_NAMES_MAX)
    incomplete.add([`only ${POD_NAMES_MAX} of the pods that spans and logs name were looked up`], signal)
  const pattern = [ofWorkload, ...others.slice(0, POD_NAMES_MAX).map(escapedRegex)].join('|')
  const of = `pod=~${quoted(pattern)}${namespace && `, namespace=${quoted(namespace)}`}`
  const byPod = (query: string) =>
    fetchValues(`sum by (namespace, pod) (max by (namespace, pod, container) (${query}))`, range.endMs, { signal })
  const restartCount = `kube_pod_container_status_restarts_total{${of}}`
  const [cores, bytes, restarts] = await Promise.all([
    byPod(`rate(container_cpu_usage_seconds_total{${of}, container!~"POD|"}[$__rate_interval])`),
    byPod(`container_memory_working_set_bytes{${of}, container!~"POD|"}`),
    byPod(`${restartCount} - min_over_time(${restartCount}[${lengthS(range)}s])`),
  ])
  const measured = [...cores, ...bytes, ...restarts].map(({ labels }) => labels)
  const unmeasured = names.filter((name) => !measured.some(({ pod }) => pod === name))
  const all = [...measured, ...unmeasured.map((pod) => ({ pod, namespace: '' }))]
  return [...new Map(all.map((labels) => [`${labels.namespace}/${labels.pod}`, labels])).values()]
    .map((labels) => ({
      name: labels.pod ?? '',
      namespace: labels.namespace ?? '',
      cores: valueOf(cores, labels),
      bytes: valueOf(bytes, labels),
      restarts: valueOf(restarts, labels),
    }))
    .sort((a, b) => (b.restarts ?? 0) - (a.restarts ?? 0) || a.name.localeCompare(b.name))
}

export interface Slo {
  name: string
  window: string
  target: number
  /** Share of the error budget that is left; negative when it is exhausted. */
  budgetLeft: number | undefined
}

/** The SLOs of a service at the end of the range, from the metrics that their rules record. */
export async function fetchSlos({ service, range }: Scope, signal: AbortSignal): Promise<Slo[]> {
  const ask = (query: string) => fetchValues(query, range.endMs, { signal })
  const targets = await ask(`slo:target:ratio{service=${quoted(service)}}`)
  const budgets = targets.length > 0 ? await ask('slo:budget_left:ratio') : []
  // SLOs of different teams may have the same name, so all other labels of a budget must agree with those of its target.
  const missing = Object.fromEntries(budgets.flatMap(({ labels }) => Object.keys(labels).map((name) => [name, ''])))
  return targets.map(({ labels: { window = '', ...labels }, value }) => ({
    name: labels.slo ?? '',
    window,
    target: value,
    budgetLeft: valueOf(budgets, { ...missing, ...labels, __name__: 'slo:budget_left:ratio' }),
  }))
}
