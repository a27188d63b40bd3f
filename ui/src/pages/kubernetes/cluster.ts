// The nodes, workloads and pods of a cluster at one moment, with what they request and use.

import { fetchValues, type InstantValue } from '../../api/prometheus'
import type { Labels } from '../../api/series'
import * as ask from './queries'
import { RESOURCES, type Resource } from './queries'

export interface Amounts {
  /** Undefined while nothing is measured. */
  used: number | undefined
  requested: number
  limit: number
}

export interface Pod extends Record<Resource, Amounts> {
  namespace: string
  pod: string
  node: string
  /** Kind and name of its workload; a pod without an owner is its own. */
  kind: string
  workload: string
  phase: string
  reasons: string[]
  /** Share of the periods in which a container was stopped at its limit of CPU. */
  throttled: number
}

export interface Machine extends Record<Resource, number> {
  node: string
  isCordoned: boolean
}

export interface Workload {
  namespace: string
  kind: string
  workload: string
  wanted: number
  ready: number
}

export interface Cluster {
  pods: Pod[]
  machines: Machine[]
  /** Workloads with a desired number of replicas. */
  workloads: Workload[]
}

/** The part of a cluster that is looked at. Empty: any. */
export type Scope = Record<'node' | 'namespace' | 'kind' | 'workload' | 'pod', string>
export const WHOLE: Scope = { node: '', namespace: '', kind: '', workload: '', pod: '' }
export const SCOPE_NAMES = Object.keys(WHOLE) as (keyof Scope)[]

export const isIn = (scope: Scope, thing: Partial<Scope>): boolean =>
  SCOPE_NAMES.every((name) => scope[name] === '' || scope[name] === thing[name])

export const podKey = ({ namespace, pod }: Partial<Scope>): string => `${namespace}/${pod}`
export const workloadKey = ({ namespace, kind, workload }: Partial<Scope>): string => `${namespace}/${kind}/${workload}`

export function grouped<T>(things: T[], key: (thing: T) => string): Map<string, T[]> {
  const groups = new Map<string, T[]>()
  for (const thing of things) {
    const group = groups.get(key(thing))
    if (group) group.push(thing)
    else groups.set(key(thing), [thing])
  }
  return groups
}

export function total(pods: Pod[], resource: Resource): Amounts {
  const sum = (name: keyof Amounts) => pods.reduce((all, pod) => all + (pod[resource][name] ?? 0), 0)
  const isMeasured = pods.some((pod) => pod[resource].used !== undefined)
  return { used: isMeasured ? sum('used') : undefined, requested: sum('requested'), limit: sum('limit') }
}

type Fetch = (query: string) => Promise<InstantValue[]>

async function fetchPods(values: Fetch, of: string): Promise<Pod[]> {
  const byPod = async (query: string) => grouped(await values(query), (one) => podKey(one.labels))
  const amounts = async (resource: Resource) => {
    const queries = [ask.used(resource, of), ask.granted('requests', resource, of), ask.granted('limits', resource, of)]
    const found = await Promise.all(queries.map((query) => byPod(ask.byPod(query))))
    return (key: string): Amounts => {
      const [used, requested = 0, limit = 0] = found.map((all) => all.get(key)?.[0]?.value)
      return { used, requested, limit }
    }
  }
  const [pods, owners, phases, reasons, throttled, cpu, memory] = await Promise.all([
    byPod(`group by (namespace, pod, node) (kube_pod_info{${of}})`),
    byPod(ask.owners(of)),
    byPod(`group by (namespace, pod, phase) (kube_pod_status_phase{${of}} == 1)`),
    byPod(ask.reasons(of)),
    byPod(ask.throttled(of)),
    amounts('cpu'),
    amounts('memory'),
  ])
  return [...pods].map(([key, found]) => {
    const { namespace = '', pod = '', node = '' } = found.at(-1)?.labels ?? {}
    const { owner_kind: kind = 'Pod', owner_name: workload = pod } = owners.get(key)?.[0]?.labels ?? {}
    return {
      ...{ namespace, pod, node, kind, workload, cpu: cpu(key), memory: memory(key) },
      phase: phases.get(key)?.[0]?.labels.phase ?? 'Unknown',
      reasons: reasons.get(key)?.map((one) => one.labels.reason ?? '') ?? [],
      throttled: throttled.get(key)?.[0]?.value ?? 0,
    }
  })
}

async function fetchMachines(values: Fetch, of: string): Promise<Machine[]> {
  const byNode = async (metric: string, more = '') => {
    const found = await values(`max by (node) (${metric}{${ask.both(more, of)}})`)
    return new Map(found.map(({ labels, value }) => [labels.node ?? '', value]))
  }
  const [cordoned, cpu, memory] = await Promise.all([
    byNode('kube_node_spec_unschedulable'),
    ...RESOURCES.map((resource) => byNode('kube_node_status_allocatable', `resource="${resource}"`)),
  ])
  return [...cordoned].map(([node, flag]) => ({
    node,
    isCordoned: flag === 1,
    cpu: cpu?.get(node) ?? 0,
    memory: memory?.get(node) ?? 0,
  }))
}

async function fetchWorkloads(values: Fetch, of: string): Promise<Workload[]> {
  const [wanted, ready] = await Promise.all([values(ask.replicas('wanted', of)), values(ask.replicas('ready', of))])
  const readyByKey = new Map(ready.map(({ labels, value }) => [workloadKey(labels), value]))
  const names = ({ namespace = '', kind = '', workload = '' }: Labels) => ({ namespace, kind, workload })
  return wanted.map(({ labels, value }) => ({
    ...names(labels),
    wanted: value,
    ready: readyByKey.get(workloadKey(labels)) ?? 0,
  }))
}

/** `of` are the matchers that choose the cluster. */
export async function fetchCluster(of: string, atMs: number, signal: AbortSignal): Promise<Cluster> {
  const values: Fetch = (query) => fetchValues(query, atMs, { signal })
  const [pods, machines, workloads] = await Promise.all([
    fetchPods(values, of),
    fetchMachines(values, of),
    fetchWorkloads(values, of),
  ])
  return { pods, machines, workloads }
}
