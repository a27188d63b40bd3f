import { expect, test } from 'vitest'
import type { ErrorGroup } from '../api/errors'
import { splitNotes, variantsOf } from './errorTexts'

test('only groups that look the same are variants', () => {
  const groups = ['a', 'b', 'a'].map((topFrame) => ({ displayName: 'web', type: 'Error', topFrame }) as ErrorGroup)
  const variants = variantsOf(groups)
  expect(groups.map((group) => variants.get(group))).toEqual(['Variant 1 of 2', undefined, 'Variant 2 of 2'])
})

test('an unknown note is a warning', () => {
  const [warning, explanation] = ['Counts are lower bounds.', 'An error is new if it did not occur before.']
  expect(splitNotes([explanation, warning])).toEqual({ warnings: [warning], explanations: [explanation] })
})
