import { expect, test } from 'vitest'
import { isWords, phraseQuery, withTrailingWords, wordsToQuery } from './logql'

test('any pasted text is a search, and a mistyped query is none', () => {
  const pasted = ['Connection refused (os error 111)', 'open() failed', '{"level":"info"}', 'got {a="b"}', '(a', '404']
  expect(pasted.filter((text) => !isWords(text))).toEqual([])
  const queries = ['{a=', '{ span:id = "1" }', '({ a }) && { b }', '100 * sum by (a) (', 'cont({a="b"}[5m])', '# a\n{}']
  expect(queries.filter(isWords)).toEqual([])
  expect(wordsToQuery('::1 - [4/Jan -0500] "GET /a"')).toBe('{service_name=~".+"} | search "::1 [4/Jan 0500] GET /a"')
})

test('words become a query', () => {
  expect(isWords('timeout -health')).toBe(true)
  expect(isWords('{a="x"}')).toBe(false)
  expect(isWords('rate (x)')).toBe(false)
  expect(wordsToQuery('timeout -health "card refused"')).toBe(
    '{service_name=~".+"} | search `timeout -health "card refused"`',
  )
})

test('words after a selector are a search in its streams, and LogQL stays as it is', () => {
  expect(withTrailingWords('{app="a}"} timeout -health')).toBe('{app="a}"} | search "timeout -health"')
  const queries = ['{a="b"}', '{a="b"} |= "x"', '{a="b"} != "x"', '{a="b"} # note', '{a="b"} [5m]', '{a="b"} x | json']
  expect(queries.map(withTrailingWords)).toEqual(queries)
})

test('alternatives and pairs reach the server', () => {
  for (const text of ['("a b" OR c) -health', 'msg="card refused" -status:200']) {
    expect(wordsToQuery(text)).toBe(`{service_name=~".+"} | search \`${text}\``)
  }
  expect(wordsToQuery('id=7 msg="card refused"', true)).toBe('{service_name=~".+"} | search "id=7 msg=card refused"')
})

test('a phrase ends at a quote', () => {
  expect(phraseQuery('-a b"c', '{a="b"}')).toBe('{a="b"} | search `"-a b" "c"`')
})
