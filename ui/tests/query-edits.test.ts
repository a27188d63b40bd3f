// Clicks change queries at the positions that the server's parsers report.

import { describe, expect, test } from 'vitest'
import { filterValue, textFields } from '../src/api/lineFields.ts'
import type { Line } from '../src/api/loki.ts'
import { traceqlSteps } from '../src/language/explainTraceql.ts'
import {
  ALL_STREAMS,
  countQuery,
  keptValues,
  linesOf,
  linesOfRow,
  orderOf,
  sortedBy,
  stagesOf,
  unparsedNames,
  withKeptValues,
  withLineFilter,
  withLogFilters,
  withParser,
  withValue,
  withoutLevels,
  wordsToQuery,
  type FieldName,
} from '../src/language/logql.ts'
import { histogramSelector, unitOf, withGrouping, withIntervals, withMatcher } from '../src/language/promql.ts'
import { translated } from '../src/language/resource.ts'
import { isMetricQuery, isSorted, isTableQuery } from '../src/language/resultKind.ts'
import { findAll, firstSelector } from '../src/language/syntax.ts'
import {
  serviceSelector,
  spansetOf,
  traceValue,
  withCondition,
  withoutStatus,
  wordsToTraceQuery,
} from '../src/language/traceql.ts'
import { searchedTexts } from '../src/pages/logs/line.ts'
import { logql, promql, traceql } from './syntax.ts'

const label: FieldName = { name: 'a', origin: 'label' }
const metadata: FieldName = { name: 'a', origin: 'metadata' }
const line: FieldName = { name: 'a', origin: 'line', parser: 'json' }

test('parts of a query', async () => {
  const query = await logql('{a="x", b=~"y|z"} |= "q" | json | status != 5 != "w" | a="1"')
  expect(findAll(query.children[0], 'matcher').map(({ children }) => children.map(({ value }) => value))).toEqual([
    ['a', '=', 'x'],
    ['b', '=~', 'y|z'],
  ])
  expect(query.children.slice(1).map(({ text }) => text)).toEqual([
    '|= "q"',
    '| json',
    '| status != 5',
    '!= "w"',
    '| a="1"',
  ])
  await expect(logql('{a="x"')).rejects.toThrow('syntax error')
})

describe('values by clicks', () => {
  test.each<[FieldName, string, string, boolean, string]>([
    [label, '{b="1"}', 'x', true, '{b="1", a="x"}'],
    [label, '{a="x"}', 'y', true, '{a=~"x|y"}'],
    [label, '{a=~"x|y"}', 'z.', true, '{a=~`x|y|z\\.`}'],
    [label, '{b="1"}', 'x', false, '{b="1", a!="x"}'],
    [label, '{b="1", a!="x"}', 'y', false, '{b="1", a!~"x|y"}'],
    [label, '{a!="x", b="1"}', 'x', true, '{b="1", a="x"}'],
    [label, '{pod=~".+"}', 'x', true, '{pod=~".+", a="x"}'],
    [label, '{a=~".+"}', 'x', true, '{a="x"}'],
    [label, '{service_name=~".+"} |= "q"', 'x', true, '{a="x"} |= "q"'],
    [label, ALL_STREAMS, 'x', true, '{a="x"}'],
    [label, '{a="x"}', 'x', false, '{service_name=~".+", a!="x"}'],
    [label, '{b="😀}" # }\n} # {', 'x', true, '{b="😀}", a="x" # }\n} # {'],
    [label, '{b="1", # c\n a!="x"}', 'x', true, '{b="1" # c\n, a="x"}'],
    [label, '{a="\\x41"} | n > ${n}', 'x', true, '{a=~"A|x"} | n > ${n}'],
    [
      line,
      '{b="$b"} /* | json */ |= `| json` // c',
      'x',
      true,
      '{b="$b"} /* | json */ |= `| json` | json | a="x" // c',
    ],
    [metadata, '{b="1"} | a="x" or b="y"', 'y', true, '{b="1"} | a="x" or b="y" | a="y"'],
    [metadata, '{b="1"}', 'x', true, '{b="1"} | a="x"'],
    [metadata, '{b="1"} | a="x"', 'y', true, '{b="1"} | a=~"x|y"'],
    [metadata, '{b="1"} | a="x"', 'x', true, '{b="1"} | a="x"'],
    [metadata, '{b="1"} | a="x"', 'x', false, '{b="1"} | a!="x"'],
    [line, '{b="1"}', 'x', true, '{b="1"} | json | a="x"'],
    [line, '{b="1"} | json | a="x"', 'y', false, '{b="1"} | json | a="x" | a!="y"'],
    [line, '{b="1"} | json | sort by (a)', 'x', true, '{b="1"} | json | a="x" | sort by (a)'],
    [metadata, '{b="1"}', 'say "hi"', true, '{b="1"} | a=`say "hi"`'],
  ])('%j in %s', async (field, query, value, keep, expected) => {
    expect(withValue(await logql(query), field, value, keep)).toBe(expected)
  })
})

test('kept values are listed and released', async () => {
  expect(keptValues(await logql('{a=~"x|y", b="z"}'), label)).toEqual(['x', 'y'])
  expect(keptValues(await logql('{a=~".+", a!="x"}'), label)).toEqual([])
  expect(withKeptValues(await logql('{a=~"x|y"}'), label, ['y'])).toBe('{a="y"}')
  expect(withKeptValues(await logql('{a="x", b="z"}'), label, [])).toBe('{b="z"}')
  expect(withKeptValues(await logql('{a="x", b!="z"} |= "q"'), label, [])).toBe('{service_name=~".+", b!="z"} |= "q"')
  expect(withKeptValues(await logql('{b="z"} | json | a="x"'), line, [])).toBe('{b="z"} | json')
})

test('the wanted words of a search are marked', async () => {
  expect(searchedTexts(await logql(wordsToQuery('Null -health "a b" -"c d"')))).toEqual(['Null', 'a b'])
  expect(searchedTexts(await logql(wordsToQuery('(refus* OR status:500)')))).toEqual(['refus', '500'])
})

test('counts leave out stages of the result, and errors of parsers', async () => {
  expect(countQuery(await logql('{a="x"} | json | sort by (b desc)'), 60_000, ['b'])).toBe(
    'sum by (b) (count_over_time({a="x"} | json | drop __error__, __error_details__ [60000ms]))',
  )
  expect(linesOf(await logql('{a="x"} |= "sort by" | distinct b'))).toBe('{a="x"} |= "sort by"')
})

test('a missing parser precedes the filters on its field', async () => {
  const field = { ...line, parser: 'regexp `a | (?P<a>b)` | json | logfmt' }
  expect(withValue(await logql('{b="1"} | json | a="x"'), field, 'y', true)).toBe(
    '{b="1"} | json | regexp `a | (?P<a>b)` | logfmt | a=~"x|y"',
  )
})

test('a filter without a parser gets `parse` before it', async () => {
  const query = await logql('{b="1"} | detected_level="error" | a >= 500 or c="d"')
  expect(unparsedNames(query)).toEqual(['a', 'c'])
  const parsed = withParser(query, { ...line, parser: 'parse' })
  expect(parsed).toBe('{b="1"} | detected_level="error" | parse | a >= 500 or c="d"')
  expect(unparsedNames(await logql(parsed))).toEqual([])
})

test('small edits', async () => {
  const b = { ...line, name: 'b' }
  expect(sortedBy(await logql('{a="x"}'), b)).toBe('{a="x"} | json | sort by (b desc)')
  expect(sortedBy(await logql('{a="x"} | json | sort by (b desc)'), b)).toBe('{a="x"} | json | sort by (b)')
  expect(withLineFilter(await logql('{a="x"}'), '!>', 'took <_>')).toBe('{a="x"} !> "took <_>"')
  expect(firstSelector(await logql('sum(rate({a="x"} |= "}" [5m]))'))).toBe('{a="x"}')
  expect(isMetricQuery('sum(rate({a="x"}[5m]))')).toBe(true)
  expect(isMetricQuery(' {a="x"}')).toBe(false)
})

test('levels are taken out of a query', async () => {
  const errors = '{service_name="pay"} | detected_level=~"error|fatal" |= "card"'
  expect(withoutLevels(await logql(errors))).toBe('{service_name="pay"} |= "card"')
  expect(withoutLevels(await logql('{a="b"} | json | status="500"'))).toBe('{a="b"} | json | status="500"')
})

const TABLE = '{a="x"} | json | stats count(), p99(took) by (path) | count > 1'

test('only the stage makes a table', () => {
  expect(isTableQuery(TABLE)).toBe(true)
  expect(isTableQuery('{a="x"} | stats="count(" |= "| stats count()"')).toBe(false)
})

test('a new order replaces the old one and stays before the limit', async () => {
  const sorted = sortedBy(await logql(`${TABLE} | sort by (path) | limit 5`), { ...label, name: 'p99_took' }, true)
  expect(sorted).toBe(`${TABLE} | sort by (p99_took desc) | limit 5`)
  expect(orderOf(await logql(sorted))).toEqual({ column: 'p99_took', descending: true })
  expect(orderOf(await logql(sortedBy(await logql(TABLE), { ...label, name: 'path' }, false)))).toEqual({
    column: 'path',
    descending: false,
  })
})

test('a row leads to its lines', async () => {
  expect(linesOfRow(await logql(TABLE), ['path'], ['/a'])).toBe('{a="x"} | json | path="/a"')
})

test('labels join and leave the grouping', async () => {
  expect(withGrouping(await promql('sum(rate(a[5m]))'), 'job')).toBe('sum by (job) (rate(a[5m]))')
  expect(withGrouping(await promql('sum by (job) (rate(a[5m]))'), 'pod')).toBe('sum by (job, pod) (rate(a[5m]))')
  expect(withGrouping(await promql('sum by (job) (rate(a[5m]))'), 'job')).toBe('sum (rate(a[5m]))')
  expect(withGrouping(await promql('up'), 'job')).toBe('sum by (job) (up)')
})

test('matchers are added to every selector', async () => {
  const with_ = async (text: string) => withMatcher(await promql(text), 'a="x"')
  expect(await with_('sum by (job) (rate(b{c="d"}[5m])) / up')).toBe(
    'sum by (job) (rate(b{a="x", c="d"}[5m])) / up{a="x"}',
  )
  expect(await with_('rate(b[$__rate_interval] offset 5m)')).toBe('rate(b{a="x"}[$__rate_interval] offset 5m)')
  expect(await with_('b{}')).toBe('b{a="x"}')
  expect(
    withLogFilters(await logql('sum(rate({b="{"} | line_format "{{.c}}" [5m])) / count_over_time({}[5m])'), ['a="x"']),
  ).toBe('sum(rate({a="x", b="{"} | line_format "{{.c}}" [5m])) / count_over_time({a="x"}[5m])')
})

test('intervals and units', async () => {
  expect(withIntervals('rate(a[$__rate_interval]) + ${__range_s}', 30, 3600)).toBe('rate(a[60s]) + 3600')
  expect(withIntervals('rate(a[$__rate_interval])', 300, 86_400)).toBe('rate(a[315s])')
  expect(unitOf(await promql('histogram_quantile(0.95, sum by (le) (rate(took_seconds_bucket[5m])))'))).toBe('s')
  expect(unitOf(await promql('rate(sent_bytes_total[5m])'))).toBe('Bps')
  expect(unitOf(await promql('histogram_quantile(0.95, rate(traces_spanmetrics_latency_bucket[5m]))'))).toBe('s')
  expect(unitOf(await promql('memory_bytes'))).toBe('bytes')
  expect(unitOf(await promql('a_seconds / b_seconds'))).toBeUndefined()
})

test('the first selector of a query', async () => {
  const texts = ['sum by (a) (rate(b{c="d",e=~"f"}[$__rate_interval])) / g', '1 + up', 'vector(1) or {"a.b"}', 'time()']
  expect((await Promise.all(texts.map(promql))).map(firstSelector)).toEqual(['b{c="d",e=~"f"}', 'up', '{"a.b"}', ''])
})

test('conditions are added, and removed by a second click', async () => {
  expect(withCondition(await traceql(''), 'status = error')).toBe('{ status = error }')
  expect(withCondition(await traceql('{ name = "a" } | rate()'), 'status = error')).toBe(
    '{ name = "a" && status = error } | rate()',
  )
  expect(withCondition(await traceql('{ name = "a" && status = error }'), 'status = error')).toBe('{ name = "a" }')
  expect(withCondition(await traceql('{ .a = 1 || .b = 2 }'), '.c = 3')).toBe('{ (.a = 1 || .b = 2) && .c = 3 }')
})

test('values and words', async () => {
  expect(traceValue('status', 'error')).toBe('error')
  expect(traceValue('span.code', '500')).toBe('500')
  expect(traceValue('name', 'GET /')).toBe('"GET /"')
  expect(spansetOf(await traceql('{ name = "a|b" } | rate() by (name)'))).toBe('{ name = "a|b" }')
  expect(wordsToTraceQuery('cart')).toBe('{ (resource.service.name =~ "(?i).*cart.*" || name =~ "(?i).*cart.*") }')
})

test('a resource has other names in other signals', async () => {
  expect(translated('logs', await logql('{service_name="cart", pod="p", env="x"} |= "q"'), 'traces')).toBe(
    '{ resource.service.name = "cart" && resource.k8s.pod.name = "p" }',
  )
  expect(translated('traces', await traceql('{ resource.service.name = "cart" && status = error }'), 'logs')).toBe(
    '{service_name="cart"}',
  )
  expect(translated('logs', await logql('{service_name="cart"}'), 'metrics', new Set(['job']))).toBe('{job="cart"}')
  expect(translated('logs', await logql('{env="x"}'), 'traces')).toBe('')
})

test('the status is taken out of a query', async () => {
  expect(withoutStatus(await traceql('{ resource.service.name = "pay" && status = error }'))).toBe(
    '{ resource.service.name = "pay" }',
  )
  expect(withoutStatus(await traceql('{ status = error && duration > 1s }'))).toBe('{ duration > 1s }')
  expect(withoutStatus(await traceql('{ status = error }'))).toBe('{ }')
})

const SPANS = '{ trace:id in logql({app="pay"} |= ")" | json) }'

test('clicks change the outer query only', async () => {
  expect(withCondition(await traceql(SPANS), 'status = error')).toBe(SPANS.replace(/ }$/, ' && status = error }'))
  expect(spansetOf(await traceql(`${SPANS} | rate()`))).toBe(SPANS)
  const metrics = 'logql(sum by (a) (rate({a="b"} | json [1m])))'
  expect(withMatcher(await promql(`up / ${metrics}`), 'c="d"')).toBe(`up{c="d"} / ${metrics}`)
  const lines = '{a="b"} | trace.status != error | id in logql({c="d"} | json)'
  expect(stagesOf(await logql(lines))).toHaveLength(2)
  expect(countQuery(await logql(lines), 1000, [])).toContain(`${lines} [1000ms]`)
})

test('a join is explained', async () => {
  expect(traceqlSteps(await traceql(SPANS))[0]?.does).toMatch(/^Evaluates the query in the parentheses first/)
})

test('detail is fetched for one service only if all spans belong to it', async () => {
  const cart = 'resource.service.name = "cart"'
  for (const text of [`{ ${cart} && status != ok } | rate()`, '{.service.name="cart"}'])
    expect(serviceSelector(await traceql(text))).toBe('{service_name="cart"}')
  const others = [`{ ${cart} || true }`, `{ !(${cart}) }`, `{ ${cart} } >> { }`, `{ trace:id in traceql({ ${cart} }) }`]
  for (const text of [...others, '{ span.peer.service.name = "cart" }', '{ resource.service.name =~ "cart" }'])
    expect(serviceSelector(await traceql(text)), text).toBe('')
})

test('TraceQL by who checks a condition', async () => {
  const parts = async (text: string) =>
    traceqlSteps(await traceql(text)).map(({ part, does }) => [part, does.split(' ')[0]])
  expect(await parts('{ resource.service.name = "a" && status = error && duration > 1s } | count() > 2')).toEqual([
    ['resource.service.name = "a"', 'The'],
    ['status = error', 'Storage'],
    ['duration > 1s', 'Checks'],
    ['traces', 'Reads'],
    ['| count() > 2', 'Filters'],
  ])
  expect((await parts('{ } >> { .a = 1 }')).map(([part]) => part)).toEqual(['{ }', '.a = 1', '>>', 'traces'])
  expect((await parts('{ } | rate()')).map(([part]) => part)).toEqual(['{ }', '| rate()'])
})

test('filters have the source text of values', async () => {
  const fields = textFields({
    text: '{"id":1823456789012345675,"a-b":{"c":["\\u00e4", 1.0]}}',
    description: { fields: [{ name: 'id', value: '1823456789012345675' }] },
    labels: {},
    metadata: {},
    parsed: {},
  } as Line)
  const syntax = await logql('{a="b"}')
  expect(fields.map((field) => withValue(syntax, field, filterValue(field, field.value), true))).toEqual([
    '{a="b"} | parse | id="1823456789012345675"',
    '{a="b"} | json a_b_c=`["a-b"]["c"]` | a_b_c=`["ä", 1.0]`',
  ])
})

test('the texts that a query searches for', async () => {
  expect(searchedTexts(await logql('{a="b"} |= "Time" |~ "(?i)out" != "x" |~ "a|b"'))).toEqual(['Time', 'out'])
})

test('edits keep comments, variables and strings that look like syntax', async () => {
  const metrics = await promql("rate(a{b='}$c'}[${__range_s}s] offset $d) / $__range_s # sum(e)")
  expect(withMatcher(metrics, 'x="y"')).toBe(metrics.text.replace('a{', 'a{x="y", '))
  expect(withGrouping(metrics, 'x')).toBe(`sum by (x) (${metrics.text.replace(' #', ') #')}`)
  const spans = await traceql('/* { } */ { .a#b = "} &&" // c\n && status = ${s} } with (most_recent=true)')
  expect(withCondition(spans, '.x = 1')).toBe(spans.text.replace('${s}', '${s} && .x = 1'))
  expect(spansetOf(await traceql(withoutStatus(spans)))).toBe('{ .a#b = "} &&" // c\n }')
  const lines = await logql('{a="b"} # | json\n|= "| sort by (c desc)" # d')
  expect(countQuery(lines, 5, [])).toBe('sum by () (count_over_time({a="b"} |= "| sort by (c desc)" [5ms]))')
  expect(sortedBy(lines, { ...label, name: 'c' })).toBe(lines.text.replace(' # d', ' | sort by (c desc) # d'))
  expect(isSorted(lines.text)).toBe(false)
})

test.each(['a_seconds', 'a_seconds_bucket{route="/cart/{id}"}'])('exemplars are those of %s', async (selector) => {
  const syntax = await promql(`histogram_quantile(0.95, sum by (le) (rate(${selector}[$__rate_interval])))`)
  expect(histogramSelector(syntax)).toBe(selector)
})
