// Containers that have ended and were started again in a range.

import { fetchMatrix, fetchValues } from '../../api/prometheus'
import type { Labels } from '../../api/series'
import { niceStep, type TimeRange } from '../../state/time'
import { endings, exitCodes, restartCounts } from './queries'

const POINTS = 240

export interface Ending {
  ms: number
  reason: string
  exitCode: string
}

export interface Restarts {
  namespace: string
  pod: string
  container: string
  count: number
  /** Newest first. Of several between two points only the last is known. */
  endings: Ending[]
}

export const isOutOfMemory = ({ reason }: Ending): boolean => reason === 'OOMKilled'
export const containerKey = ({ namespace, pod, container }: Labels | Restarts): string =>
  `${namespace}/${pod}/${container}`

/** The container that has ended last comes first. */
export async function fetchRestarts(of: string, range: TimeRange, signal: AbortSignal): Promise<Restarts[]> {
  const [startS, stepS] = [Math.floor(range.startMs / 1000), niceStep(range, POINTS)]
  // The last point of a range lies up to a step before its end.
  const points = async (query: string) => {
    const [entries, last] = await Promise.all([
      fetchMatrix(query, range, stepS, { signal }),
      fetchValues(query, range.endMs, { signal }),
    ])
    return [
      ...entries.flatMap(({ metric, values = [] }) =>
        values.map(([at, text]) => ({ labels: metric, at, value: +text })),
      ),
      ...last.map((one) => ({ ...one, at: Infinity })),
    ]
  }
  const [ended, codes, counts] = await Promise.all([
    points(endings(of, startS)),
    points(exitCodes(of, startS)),
    fetchValues(restartCounts(of, Math.ceil(range.endMs / 1000) - startS), range.endMs, { signal }),
  ])
  const codeAt = new Map(codes.map(({ labels, at, value }) => [`${containerKey(labels)} ${at}`, String(value)]))
  const all = new Map<string, Restarts>()
  const restartsOf = (labels: Labels) => {
    const { namespace = '', pod = '', container = '' } = labels
    const restarts = all.get(containerKey(labels)) ?? { namespace, pod, container, count: 0, endings: [] }
    all.set(containerKey(labels), restarts)
    return restarts
  }
  for (const { labels, value } of counts) restartsOf(labels).count = value
  for (const { labels, at, value } of ended) {
    const restarts = restartsOf(labels)
    if (restarts.endings.some(({ ms }) => ms === value * 1000)) continue
    const exitCode = codeAt.get(`${containerKey(labels)} ${at}`) ?? ''
    restarts.endings.push({ ms: value * 1000, reason: labels.reason ?? '', exitCode })
    restarts.count = Math.max(restarts.count, restarts.endings.length)
  }
  for (const restarts of all.values()) restarts.endings.sort((a, b) => b.ms - a.ms)
  return [...all.values()].sort((a, b) => (b.endings[0]?.ms ?? 0) - (a.endings[0]?.ms ?? 0))
}
