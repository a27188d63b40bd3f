import { expect, test } from 'vitest'
import { isWords, wordsToQuery } from './logql'

test('words become a query', () => {
  expect(isWords('timeout -health')).toBe(true)
  expect(isWords('{a="x"}')).toBe(false)
  expect(isWords('rate (x)')).toBe(false)
  expect(wordsToQuery('timeout -health "card refused"')).toBe(
    '{service_name=~".+"} | search `timeout -health "card refused"`',
  )
})
