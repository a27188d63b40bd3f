// The tables of nodes, namespaces, workloads and pods.

import { grouped, isIn, podKey, total, workloadKey, type Amounts, type Cluster, type Pod, type Scope } from './cluster'
import { podHref, scopeHref, workloadHref } from './links'
import type { Problem } from './problems'
import type { Resource } from './queries'
import type { Restarts } from './restarts'

export const VIEWS = ['machines', 'namespaces', 'workloads', 'pods'] as const
export type View = (typeof VIEWS)[number]

export interface Row extends Record<Resource, Amounts> {
  name: string
  url: string
  /** Further details of the object. */
  note: string
  /** The problem of the object or its pods; empty if it is healthy. */
  trouble: string
  pods: number
  restarts: number
  /** The allocatable resources of a node. */
  room?: Record<Resource, number> | undefined
}

export interface Findings {
  cluster: Cluster
  problems: Problem[]
  restarts: Restarts[]
}

export function rowsOf(view: View, scope: Scope, { cluster, problems, restarts }: Findings): Row[] {
  const pods = cluster.pods.filter((pod) => isIn(scope, pod))
  const of = (subject: Problem['subject'], key: (problem: Problem) => string) =>
    grouped(
      problems.filter((problem) => problem.subject === subject),
      key,
    )
  const [ill, restarted] = [of('pod', podKey), grouped(restarts, podKey)]
  const row = (name: string, url: string, note: string, own: Pod[] = [], found: Problem[] = []): Row => {
    const illCount = own.filter((pod) => ill.has(podKey(pod))).length
    const ofPods = illCount === 0 ? '' : `has ${illCount} unhealthy ${illCount === 1 ? 'pod' : 'pods'}`
    return {
      ...{ name, url, note, pods: own.length, cpu: total(own, 'cpu'), memory: total(own, 'memory') },
      trouble: found.map((problem) => problem.text).join(', ') || ofPods,
      restarts: own.flatMap((pod) => restarted.get(podKey(pod)) ?? []).reduce((sum, one) => sum + one.count, 0),
    }
  }
  if (view === 'pods') {
    const note = (pod: Pod) =>
      [pod.namespace, pod.node, pod.phase !== 'Running' && pod.phase].filter(Boolean).join(' · ')
    return pods.map((pod) => row(pod.pod, podHref(pod), note(pod), [pod], ill.get(podKey(pod))))
  }
  if (view === 'namespaces') {
    const byNamespace = grouped(pods, (pod) => pod.namespace)
    return [...byNamespace].map(([namespace, own]) => row(namespace, scopeHref({ namespace }), '', own))
  }
  if (view === 'machines') {
    const [byNode, found] = [grouped(pods, (pod) => pod.node), of('machine', (problem) => problem.node ?? '')]
    return cluster.machines.map(({ node, isCordoned, ...room }) => ({
      ...row(node, scopeHref({ node }), isCordoned ? 'cordoned' : '', byNode.get(node), found.get(node)),
      room,
    }))
  }
  const [byWorkload, found] = [grouped(pods, workloadKey), of('workload', workloadKey)]
  // A workload whose pods are all missing is the one that is looked for.
  const all = grouped<Pod | Cluster['workloads'][number]>(
    [...cluster.workloads.filter((one) => isIn(scope, one)), ...pods],
    workloadKey,
  )
  return [...all].flatMap(([key, [one]]) =>
    one
      ? [row(one.workload, workloadHref(one), `${one.namespace} · ${one.kind}`, byWorkload.get(key), found.get(key))]
      : [],
  )
}
