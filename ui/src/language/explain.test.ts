import { expect, test } from 'vitest'
import { promqlSteps, type PromNode } from './explainPromql'

test('PromQL from the inside out', () => {
  const selector = { name: 'up', matchers: [{ name: '__name__', type: '=', value: 'up' }] }
  const tree: PromNode = {
    type: 'binaryExpr',
    op: '>',
    lhs: {
      type: 'aggregation',
      op: 'sum',
      grouping: ['job'],
      expr: { type: 'call', func: { name: 'rate' }, args: [{ type: 'matrixSelector', range: 300_000, ...selector }] },
    },
    rhs: { type: 'numberLiteral', val: '2' },
  }
  expect(promqlSteps(tree)).toEqual([
    {
      part: 'up[5min]',
      does: 'Finds the series in the index and reads their samples of the last 5 min.',
      selector: 'up',
    },
    { part: 'rate(…)', does: 'Returns the per-second rate of a counter.' },
    { part: 'sum by (job) (…)', does: 'Returns the sum of series: one result for each value of job.' },
    { part: '… > 2', does: 'Keeps only values that meet this condition.' },
  ])
})
