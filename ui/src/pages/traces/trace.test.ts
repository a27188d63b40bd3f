import { expect, test } from 'vitest'
import type { Span } from '../../api/tempo'
import { foldsAbove, rowsOf, treeOf } from './trace'

const span = (id: string, parentId: string, startMs: number, endMs: number, service = 's'): Span => ({
  id,
  parentId,
  startMs,
  endMs,
  service,
  name: `span ${id[0]}`,
  kind: '',
  isError: false,
  statusMessage: '',
  attributes: {},
  resource: {},
  scope: '',
  events: [],
  links: [],
})

test('the critical path goes backwards over the child that ended last', () => {
  const tree = treeOf([
    span('a', '', 0, 100),
    span('b', 'a', 10, 40, 'x'),
    span('c', 'a', 20, 90, 'y'),
    span('d', 'c', 30, 50, 'z'),
  ])
  const critical = Object.fromEntries(tree.nodes.map((node) => [node.span.id, node.critical]))
  expect(critical).toEqual({
    a: [
      [90, 100],
      [0, 20],
    ],
    b: [],
    c: [
      [50, 90],
      [20, 30],
    ],
    d: [[30, 50]],
  })
  expect(tree.spent).toEqual([
    { service: 'y', ms: 50 },
    { service: 's', ms: 30 },
    { service: 'z', ms: 20 },
  ])
})

test('spans without their parent are roots, and circles end', () => {
  expect(treeOf([span('a', 'missing', 0, 1), span('b', '', 0, 2)]).roots.map((node) => node.span.id)).toEqual([
    'b',
    'a',
  ])
  expect(treeOf([span('a', 'a', 0, 1)]).nodes).toHaveLength(1)
})

test('many identical siblings are one row until it is opened', () => {
  const children = Array.from({ length: 30 }, (_, at) => span(`c${at}`, 'a', at, at + 1))
  const tree = treeOf([span('a', '', 0, 100), ...children])
  expect(rowsOf(tree, new Set()).map((row) => row.folded?.length)).toEqual([undefined, 30])
  const opened = new Set(foldsAbove(tree, 'c7'))
  expect(rowsOf(tree, opened)).toHaveLength(31)
})

test('ten thousand nested spans need no deep recursion', () => {
  const spans = Array.from({ length: 10_000 }, (_, at) => span(`n${at}`, at === 0 ? '' : `n${at - 1}`, at, 20_000 - at))
  expect(rowsOf(treeOf(spans), new Set())).toHaveLength(10_000)
})

test('a span with 200,000 children has a row for each', () => {
  const children = Array.from({ length: 200_000 }, (_, at) => ({
    ...span(`c${at}`, 'root', at, at + 1),
    name: String(at),
  }))
  const tree = treeOf([span('root', '', 0, 200_001), ...children])
  expect(rowsOf(tree, new Set())).toHaveLength(200_001)
})

test('a very large trace opens with its upper levels', () => {
  // 100 branches of 300 spans, each below the one before.
  const spans = Array.from({ length: 30_000 }, (_, at) => ({
    ...span(`s${at}`, at < 100 ? 'root' : `s${at - 100}`, at, 40_000),
    name: String(at),
    isError: at === 29_999,
  }))
  const tree = treeOf([span('root', '', 0, 40_000), ...spans])
  expect(rowsOf(tree, new Set())).toHaveLength(901)
  // The address may name a span far below, and errors are shown with all spans above them.
  expect(rowsOf(tree, new Set(foldsAbove(tree, 's29999'))).at(-1)?.node.span.id).toBe('s29999')
  const kept = new Set(tree.nodes.filter(({ span: { id } }) => id === 'root' || id.endsWith('99')))
  expect(rowsOf(tree, new Set(), kept)).toHaveLength(301)
})
