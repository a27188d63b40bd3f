// The shape of a query is its text without selectors, groups and windows, such as `sum(rate({}[]))`. The builder shows a query only if
// it knows that shape, so it never drops a part that its model cannot hold.

import { findAll, groupLabels, type SyntaxNode } from '../syntax'
import { QUANTILES, STATISTICS, type Aggregation, type QueryModel, type Statistic } from './model'

/** The nodes in `known` are left out. */
export function shapeOf(nodes: SyntaxNode[], known: SyntaxNode[] = []): string {
  const shapes = nodes.map((node) => {
    const { kind, text, children } = node
    if (known.includes(node) || (kind === 'grouping' && children[0]?.text === 'by')) return ''
    if (kind === 'selector') return '{}'
    if (kind === 'field') return 'field'
    if (kind === 'window' && !text.includes(':')) return '[]'
    return children.length > 0 ? shapeOf(children, known) : String(Number(text) || text)
  })
  return shapes.join('')
}

export type Shapes = [shape: string, aggregation: Aggregation][]

export const statisticShapes = (shape: (name: Statistic) => string): Shapes =>
  STATISTICS.map((name) => [shape(name), name])

export const quantileShapes = (shape: (share: number) => string): Shapes =>
  Object.entries(QUANTILES).map(([name, share]) => [shape(share), name as Aggregation])

export function groupsAndWindow(children: SyntaxNode[]): Partial<QueryModel> {
  const window = findAll({ children }, 'window')[0]?.text.slice(1, -1)
  const groupBy = groupLabels(findAll({ children }, 'grouping')[0]).map(({ value }) => value)
  return { groupBy, ...(window && { window }) }
}

export const isEachRead = <T>(items: (T | undefined)[]): items is T[] => !items.includes(undefined)
