// Problems of a cluster at a moment, and the times at which they began.

import { fetchMatrix, fetchValues } from '../../api/prometheus'
import { labelsText, type Labels } from '../../api/series'
import { grouped, podKey, workloadKey, type Cluster, type Pod, type Scope } from './cluster'
import { anyOf, both, ownersOfFailedJobs, UNHEALTHY } from './queries'

type Subject = keyof typeof UNHEALTHY

export interface Beginning {
  sinceMs: number
  /** It was so from the first moment that is known. */
  isOlder: boolean
}

export interface Problem extends Partial<Scope>, Partial<Beginning> {
  subject: Subject
  text: string
}

/** How far back a beginning is looked for, and how exactly: the second look is for those that are older than the first. */
const LOOKS = [
  { lengthS: 3 * 3600, stepS: 30 },
  { lengthS: 14 * 86_400, stepS: 1800 },
]
/** Objects of a kind whose beginning is looked for. */
const DATED_MAX = 200
const NARROWED_BY = { machine: 'node', workload: 'namespace', pod: 'pod' }

const WORDS: Record<string, string> = {
  CrashLoopBackOff: 'is in a crash loop',
  ImagePullBackOff: 'cannot pull its image',
  ErrImagePull: 'cannot pull its image',
  CreateContainerConfigError: 'lacks a Secret or ConfigMap',
  ContainerCreating: 'is being created',
  OOMKilled: 'is out of memory',
  Unschedulable: 'is unschedulable',
  Evicted: 'was evicted',
  Error: 'terminated with an error',
  Pending: 'has not started',
  Running: 'is not ready',
  Failed: 'has failed',
  Unknown: 'is not reported by its node',
  Ready: 'is not ready',
  MemoryPressure: 'has memory pressure',
  DiskPressure: 'has disk pressure',
  PIDPressure: 'has PID pressure',
  NetworkUnavailable: 'has no network',
}

const words = (reasons: string[]) => [...new Set(reasons.map((reason) => WORDS[reason] ?? reason))].join(', ')

/** The first of the last times that follow each other without a gap; undefined if they do not reach the end. */
export function runStart(times: number[], stepS: number, endS: number): number | undefined {
  let start: number | undefined
  for (const time of [...times].reverse()) {
    if ((start ?? endS) - time > stepS * (start === undefined ? 1 : 1.5)) break
    start = time
  }
  return start
}

async function fetchBeginnings(subject: Subject, all: Labels[], of: string, atMs: number, signal: AbortSignal) {
  const [found, label] = [new Map<string, Beginning>(), NARROWED_BY[subject]]
  let open = all.slice(0, DATED_MAX)
  for (const { lengthS, stepS } of LOOKS) {
    if (open.length === 0) break
    const names = open.map((labels) => labels[label] ?? '')
    const range = { startMs: atMs - lengthS * 1000, endMs: atMs }
    const entries = await fetchMatrix(UNHEALTHY[subject](both(of, anyOf(label, names))), range, stepS, { signal })
    const points = new Map(entries.map(({ metric, values = [] }) => [labelsText(metric), values]))
    open = open.filter((labels) => {
      const key = labelsText(labels)
      const times = (points.get(key) ?? []).map(([time]) => time)
      const sinceMs = Math.min(
        (runStart(times, stepS, atMs / 1000) ?? Infinity) * 1000,
        found.get(key)?.sinceMs ?? atMs,
      )
      const isOlder = sinceMs <= range.startMs + stepS * 1000
      found.set(key, { sinceMs, isOlder })
      return isOlder
    })
  }
  return found
}

/** Nodes first, then workloads, then pods; the newest of each first. */
export async function fetchProblems(
  cluster: Cluster,
  of: string,
  atMs: number,
  signal: AbortSignal,
): Promise<Problem[]> {
  const pods = new Map(cluster.pods.map((pod) => [podKey(pod), pod]))
  const workloads = new Map(cluster.workloads.map((one) => [workloadKey(one), one]))
  const owners = await fetchValues(ownersOfFailedJobs(of), atMs, { signal })
  const cronJobs = new Map(owners.map(({ labels }) => [`${labels.namespace}/${labels.job_name}`, labels.owner_name]))
  const described: Record<Subject, (labels: Labels) => Omit<Problem, 'subject'> | undefined> = {
    machine: ({ node = '', condition = '' }) => ({ node, text: words([condition]) }),
    workload: (labels) => {
      const cronJob = labels.kind === 'Job' && cronJobs.get(`${labels.namespace}/${labels.workload}`)
      if (cronJob)
        return { ...labels, kind: 'CronJob', workload: cronJob, text: `has the failed job ${labels.workload}` }
      const one = workloads.get(workloadKey(labels))
      return { ...labels, text: one ? `has ${one.ready} of ${one.wanted} pods ready` : 'has failed' }
    },
    pod: (labels) => {
      const pod = pods.get(podKey(labels))
      // A job may try again; if it gives up, it is named itself.
      if (pod?.phase === 'Failed' && pod.kind.endsWith('Job')) return undefined
      return pod && { ...pod, text: words(pod.reasons.length > 0 ? pod.reasons : [pod.phase]) }
    },
  }
  const ofSubject = async (subject: Subject): Promise<Problem[]> => {
    const all = (await fetchValues(UNHEALTHY[subject](of), atMs, { signal })).map((one) => one.labels)
    const beginnings = await fetchBeginnings(subject, all, of, atMs, signal)
    const problems = all.flatMap((labels) => {
      const problem = described[subject](labels)
      return problem ? [{ ...problem, ...beginnings.get(labelsText(labels)), subject }] : []
    })
    return problems.sort((a, b) => (b.sinceMs ?? 0) - (a.sinceMs ?? 0))
  }
  return (await Promise.all((['machine', 'workload', 'pod'] as const).map(ofSubject))).flat()
}

/** A node counts as busy when its pods use this share of what it has for them. */
const BUSY_SHARE = 0.8
/** Share of the node by which a pod must exceed its request to be named. */
const EXCESS_SHARE = 0.1

export interface Neighbour {
  pod: Pod
  resource: 'cpu' | 'memory'
  /** The usage of the pod beyond its request. */
  excess: number
  /** Share of the node that all its pods use. */
  busy: number
}

/** Pods that take much more than they request from a node that has little left, and that they share with others. */
export function noisyNeighbours({ pods, machines }: Cluster): Neighbour[] {
  const byNode = grouped(pods, (pod) => pod.node)
  return machines.flatMap((machine) =>
    (['cpu', 'memory'] as const).flatMap((resource) => {
      const there = byNode.get(machine.node)?.filter((pod) => pod[resource].used !== undefined) ?? []
      const busy = there.reduce((sum, pod) => sum + (pod[resource].used ?? 0), 0) / machine[resource]
      if (there.length < 2 || !Number.isFinite(busy) || busy < BUSY_SHARE) return []
      return there
        .map((pod) => ({ pod, resource, busy, excess: (pod[resource].used ?? 0) - pod[resource].requested }))
        .filter(({ excess }) => excess >= EXCESS_SHARE * machine[resource])
        .sort((a, b) => b.excess - a.excess)
    }),
  )
}
