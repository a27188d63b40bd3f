import { expect, test } from 'vitest'
import { NAMES_FIELDS, readNames } from './ruleForm'

test('keys with more than names are not shown as names', () => {
  const { relabel, transform } = NAMES_FIELDS
  expect(relabel && readNames(relabel, [{ action: 'labelkeep', regex: 'pod' }])).toBeUndefined()
  expect(transform && readNames(transform, ['set(span.name, "a")'])).toBeUndefined()
})
