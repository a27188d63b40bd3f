import { expect, test } from 'vitest'
import { isWords, wordsToQuery } from './logql'

test('words become a query', () => {
  expect(isWords('timeout -health')).toBe(true)
  expect(isWords('{a="x"}')).toBe(false)
  expect(isWords('rate (x)')).toBe(false)
  expect(wordsToQuery('timeout -health "card refused" 502')).toBe(
    '{service_name=~".+"} |~ "(?i)timeout" !~ "(?i)health" |~ "(?i)card refused" |= "502"',
  )
  expect(wordsToQuery('a.b')).toBe('{service_name=~".+"} |~ `(?i)a\\.b`')
})
