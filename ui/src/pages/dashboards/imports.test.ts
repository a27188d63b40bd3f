// Features that public dashboards rely on.

import { expect, test } from 'vitest'
import { columnOf, titleOf } from './frames'
import type { Panel } from './model'
import { modernized } from './older'
import { slicesOf } from './panels/pie'
import { bridged } from './panels/series'
import { partitionByValues, transpose } from './transforms/rows'
import { ALL, extracted, interpolate, type VariableState } from './variables'

test('variables in the value for all are replaced, and a cycle ends', () => {
  const all = (name: string, allValue: string): [string, VariableState] => [
    name,
    { variable: { name, type: 'query', allValue }, options: [], chosen: [ALL], error: '' },
  ]
  const values = new Map([all('pod', '$db-[0-9]+$'), all('db', 'pg'), all('a', '1$b'), all('b', '2$a')])
  expect(interpolate('$pod $a', values)).toBe('pg-[0-9]+$ 12$a')
})

test('the expression of a variable finds texts and values', () => {
  expect([...extracted(['{name="A",id="7"}'], '/name="(?<text>[^"]+)|id="(?<value>[^"]+)/g')]).toEqual([['7', 'A']])
  expect([...extracted(['prod-1', 'dev-1'], '/^prod/').keys()]).toEqual(['prod-1'])
})

test('an old mapping that was never filled in matches no value', () => {
  const mappings = [
    { type: 1, from: '', to: '', text: '' },
    { type: 2, from: '0', to: '', text: 'up' },
  ]
  const panel = modernized({ type: 'table', fieldConfig: { defaults: { mappings } } } as unknown as Panel)
  expect(panel.fieldConfig?.defaults?.mappings).toEqual([
    { type: 'value', options: {} },
    { type: 'range', options: { from: 0, to: null, result: { text: 'up' } } },
  ])
})

const FRAME = {
  refId: 'A',
  columns: [columnOf('path', 'string', ['a', 'b', 'a']), columnOf('Value', 'number', [1, 2, 3])],
}

test.each([true, false])('partitions are named by their values, as labels: %s', (asLabels) => {
  const parts = partitionByValues([FRAME], { fields: ['path'], naming: { asLabels } })
  const shown = parts.flatMap((part) => part.columns.map((one) => `${titleOf(one, part, parts)} ${one.values.join()}`))
  expect(shown).toEqual(['a 1,3', 'b 2'])
})

test('rows become columns', () => {
  const shown = transpose([FRAME], {}).flatMap((part) =>
    part.columns.map((one) => `${titleOf(one, part)} ${one.values.join()}`),
  )
  expect(shown).toEqual(['Field Value', 'a 1', 'b 2', 'a 3'])
})

test('only positive values have a slice', () => {
  expect(slicesOf([3, NaN, -1, 1], 0).map(({ share }) => share)).toEqual([0.75, 0, 0, 0.25])
  expect(slicesOf([0], 0)[0]?.path).toBe('')
})

test('a line crosses the times of finer series, but not its own gaps', () => {
  expect(bridged([0, null, 8, null, 1], [0, 1, 4, 8, 12], 6)).toEqual([0, 2, 8, null, 1])
})
