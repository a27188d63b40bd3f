import { expect, test, vi } from 'vitest'
import type { Pod } from './cluster'
import { noisyNeighbours, runStart } from './problems'

vi.mock('../../api/prometheus', () => ({}))

test('a trouble began after its last gap', () => {
  expect(runStart([0, 30, 120, 150, 180], 30, 200)).toBe(120)
  expect(runStart([0, 30, 60], 30, 60)).toBe(0)
  expect(runStart([0, 30], 30, 200)).toBeUndefined()
  expect(runStart([], 30, 200)).toBeUndefined()
})

test('a pod is noisy only beyond its request, on a busy node that it shares', () => {
  const pod = (name: string, node: string, used: number, requested: number) =>
    ({ pod: name, node, cpu: { used, requested }, memory: { used: 1, requested: 1 } }) as Pod
  const pods = [
    ...[pod('greedy', 'busy', 2, 0.5), pod('large', 'busy', 1.5, 2), pod('small', 'busy', 0.2, 0.1)],
    ...[pod('free', 'calm', 2, 0.5), pod('other', 'calm', 0.1, 0.1), pod('alone', 'own', 4, 0)],
  ]
  const machines = ['busy', 'calm', 'own'].map((node) => ({ node, isCordoned: false, cpu: 4, memory: 100 }))
  const found = noisyNeighbours({ pods, machines, workloads: [] })
  expect(found.map(({ pod, resource, excess }) => [pod.pod, resource, excess])).toEqual([['greedy', 'cpu', 1.5]])
})
