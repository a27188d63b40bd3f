import { describe, expect, test } from 'vitest'
import {
  countQuery,
  exceptionProbe,
  isMetricQuery,
  isWords,
  keptValues,
  parseLogQuery,
  selectorOf,
  sortedBy,
  withKeptValues,
  withLineFilter,
  withoutLevels,
  withoutResultStages,
  withValue,
  wordsToExceptionQuery,
  wordsToQuery,
  type FieldName,
} from './logql'

const label: FieldName = { name: 'a', origin: 'label' }
const metadata: FieldName = { name: 'a', origin: 'metadata' }
const line: FieldName = { name: 'a', origin: 'line', parser: 'json' }

test('parts of a query', () => {
  const query = parseLogQuery('{a="x", b=~"y|z"} |= "q" | json | status != 5 != "w" | a="1"')
  expect(query?.matchers.map(({ name, op, value }) => [name, op, value])).toEqual([
    ['a', '=', 'x'],
    ['b', '=~', 'y|z'],
  ])
  expect(query?.stages.map((stage) => stage.text)).toEqual(['|= "q"', '| json', '| status != 5', '!= "w"', '| a="1"'])
  expect(parseLogQuery('sum(rate({a="x"}[5m]))')).toBeUndefined()
  expect(parseLogQuery('{a="x"')).toBeUndefined()
})

describe('values by clicks', () => {
  test.each<[FieldName, string, string, boolean, string]>([
    [label, '{b="1"}', 'x', true, '{b="1", a="x"}'],
    [label, '{a="x"}', 'y', true, '{a=~"x|y"}'],
    [label, '{a=~"x|y"}', 'z.', true, '{a=~`x|y|z\\.`}'],
    [label, '{b="1"}', 'x', false, '{b="1", a!="x"}'],
    [label, '{b="1", a!="x"}', 'y', false, '{b="1", a!~"x|y"}'],
    [label, '{a!="x", b="1"}', 'x', true, '{b="1", a="x"}'],
    [label, '{a=~".+"}', 'x', true, '{a="x"}'],
    [label, '{service_name=~".+"} |= "q"', 'x', true, '{a="x"} |= "q"'],
    [label, '', 'x', true, '{a="x"}'],
    [metadata, '{b="1"}', 'x', true, '{b="1"} | a="x"'],
    [metadata, '{b="1"} | a="x"', 'y', true, '{b="1"} | a=~"x|y"'],
    [metadata, '{b="1"} | a="x"', 'x', true, '{b="1"} | a="x"'],
    [metadata, '{b="1"} | a="x"', 'x', false, '{b="1"} | a!="x"'],
    [line, '{b="1"}', 'x', true, '{b="1"} | json | a="x"'],
    [line, '{b="1"} | json | a="x"', 'y', false, '{b="1"} | json | a="x" | a!="y"'],
    [line, '{b="1"} | json | sort by (a)', 'x', true, '{b="1"} | json | a="x" | sort by (a)'],
    [metadata, '{b="1"}', 'say "hi"', true, '{b="1"} | a=`say "hi"`'],
  ])('%j in %s', (field, query, value, keep, expected) => {
    expect(withValue(query, field, value, keep)).toBe(expected)
  })
})

test('kept values are listed and released', () => {
  expect(keptValues('{a=~"x|y", b="z"}', label)).toEqual(['x', 'y'])
  expect(keptValues('{a=~".+", a!="x"}', label)).toEqual([])
  expect(withKeptValues('{a=~"x|y"}', label, ['y'])).toBe('{a="y"}')
  expect(withKeptValues('{a="x", b="z"}', label, [])).toBe('{b="z"}')
  expect(withKeptValues('{a="x", b!="z"} |= "q"', label, [])).toBe('{service_name=~".+", b!="z"} |= "q"')
  expect(withKeptValues('{b="z"} | json | a="x"', line, [])).toBe('{b="z"} | json')
})

test('words become a query', () => {
  expect(isWords('timeout -health')).toBe(true)
  expect(isWords('{a="x"}')).toBe(false)
  expect(isWords('rate (x)')).toBe(false)
  expect(wordsToQuery('timeout -health "card refused" 502')).toBe(
    '{service_name=~".+"} |~ "(?i)timeout" !~ "(?i)health" |~ "(?i)card refused" |= "502"',
  )
  expect(wordsToQuery('a.b')).toBe('{service_name=~".+"} |~ `(?i)a\\.b`')
})

test('words can be searched in exception attributes, too', () => {
  const stages = parseLogQuery(wordsToExceptionQuery('Null -health'))?.stages.map(({ text }) => text)
  expect(stages?.slice(1)).toEqual([
    '| line_and_exception=~"(?is).*Null.*"',
    '| line_and_exception!~"(?is).*health.*"',
    '| drop line_and_exception',
  ])
  expect(exceptionProbe('a -b c')).toContain('| exception_type=~"(?is).*(a|c).*" or exception_message=~')
  expect(exceptionProbe('-health')).toBe('')
})

test('counts leave out stages of the result, and errors of parsers', () => {
  expect(countQuery('{a="x"} | json | sort by (b desc)', 60_000, ['b'])).toBe(
    'sum by (b) (count_over_time({a="x"} | json | drop __error__, __error_details__ [60000ms]))',
  )
  expect(withoutResultStages('{a="x"} |= "sort by" | distinct b')).toBe('{a="x"} |= "sort by"')
})

test('small edits', () => {
  expect(sortedBy('{a="x"} | json', 'b')).toBe('{a="x"} | json | sort by (b desc)')
  expect(sortedBy('{a="x"} | json | sort by (b desc)', 'b')).toBe('{a="x"} | json | sort by (b)')
  expect(withLineFilter('{a="x"}', '!>', 'took <_>')).toBe('{a="x"} !> "took <_>"')
  expect(selectorOf('sum(rate({a="x"} |= "}" [5m]))')).toBe('{a="x"}')
  expect(isMetricQuery('sum(rate({a="x"}[5m]))')).toBe(true)
  expect(isMetricQuery(' {a="x"}')).toBe(false)
})

test('levels are taken out of a query', () => {
  const errors = '{service_name="pay"} | detected_level=~"error|fatal" |= "card"'
  expect(withoutLevels(errors)).toBe('{service_name="pay"} |= "card"')
  expect(withoutLevels('{a="b"} | json | status="500"')).toBe('{a="b"} | json | status="500"')
})
