// Forms read their models back from the server's syntax trees, and show no query of which they would lose a part.

import { expect, test } from 'vitest'
import { parse as parseYaml } from 'yaml'
import { Random } from '../shop/random.ts'
import { choicesFor } from '../src/language/builder/choices.ts'
import { describeQuery } from '../src/language/builder/describe.ts'
import { formulaProblem, readFormula, withOperand, writeFormula } from '../src/language/builder/formula.ts'
import {
  canGroup,
  emptyModel,
  hasWindow,
  needsMeasured,
  type Filter,
  type Operator,
  type QueryModel,
} from '../src/language/builder/model.ts'
import { readQuery, writeQuery } from '../src/language/builder/text.ts'
import { attributeField, keptSpanValues, withSpanValue } from '../src/language/builder/traceql.ts'
import type { Language } from '../src/language/joins.ts'
import { linesOf } from '../src/language/logql.ts'
import { withGrouping } from '../src/language/promql.ts'
import { LANGUAGES, type SignalName } from '../src/language/resource.ts'
import { escapedRegex } from '../src/language/tokens.ts'
import { spansetOf, withCondition } from '../src/language/traceql.ts'
import { NAMES_FIELDS, readNames, readSelector, selectorText } from '../src/pages/usage/ruleForm.ts'
import { TEMPLATES } from '../src/pages/usage/ruleText.ts'
import { logql, parse, promql, traceql } from './syntax.ts'

const PIECES = [
  ...'"\'`\\\n\r\t .*+?|()[]{}^$#,=~!&<>-/:aZ0öß日😀',
  '$service',
  '${a:csv}',
  '[[b]]',
  '\\n',
  ' && ',
  'by',
]
const MATCHERS: Operator[] = ['=', '!=', '=~', '!~']
const COMPARISONS: Operator[] = ['>', '>=', '<', '<=']
const NUMBERS = ['5', '-0.25', '1m30s', '20KB', '$limit']
const LOG_NAMES = ['a', 'service_name', 'größe', '日本', 'sort', 'jsonx', '_x1', 'stats', 'distinct', 'rate']
const METRICS = ['up', 'a:b', 'sum', 'rate', 'inf', 'on', 'took_bucket', 'took_sum', 'took.s_sum', 'took_count']
const NO_METRICS = { names: [], metadata: {} }

function randomModel(random: Random, language: Language): QueryModel {
  const several = <T>(min: number, max: number, make: () => T) => Array.from({ length: random.int(min, max) }, make)
  const text = (min = 0) => several(min, 5, () => random.pick(PIECES)).join('')
  const name = () => {
    if (language === 'logql') return random.pick(LOG_NAMES)
    if (language === 'promql') return random.chance(0.5) ? random.pick(['le', 'by', 'a.b']) : text(1)
    return attributeField(random.pick(['span', '']), text(1))
  }
  function filter(origin: Filter['origin']): Filter {
    if (origin === 'text')
      return { name: '', origin, operator: random.pick([...MATCHERS, '|>', '!>', 'search']), values: [text()] }
    if (language === 'traceql' && random.chance(0.2))
      return { name: random.pick(['name', 'trace:id']), origin, operator: '=', values: [JSON.stringify(text())] }
    const compares = language === 'traceql' || origin !== 'label'
    const operator = random.pick(compares ? [...MATCHERS, ...COMPARISONS] : MATCHERS)
    const numbers = NUMBERS.filter((one) => language === 'logql' || one !== '20KB')
    if (COMPARISONS.includes(operator)) return { name: name(), origin, operator, values: [random.pick(numbers)] }
    const literal = () => (random.chance(0.7) ? JSON.stringify(text()) : random.pick(['200', 'error', 'nil']))
    if (!operator.endsWith('~'))
      return { name: name(), origin, operator, values: several(1, 3, language === 'traceql' ? literal : text) }
    const regex = escapedRegex(text()) + random.pick(['', '.*', '|b+', '$service', '${a:csv}'])
    return { name: name(), origin, operator, values: [language === 'traceql' ? JSON.stringify(regex) : regex] }
  }
  const parser = language === 'logql' ? random.pick(['', 'parse', 'json', 'logfmt']) : ''
  const origins: Filter['origin'][] = language === 'logql' ? ['label', 'text', 'metadata'] : ['label']
  const filters = origins.concat(parser ? ['line'] : []).flatMap((origin) => several(0, 2, () => filter(origin)))
  const metric = language !== 'promql' ? '' : random.chance(0.7) ? random.pick(METRICS) : text(1)
  const offered = choicesFor({ ...emptyModel(language), metric: metric && 'of_unknown_type' }, NO_METRICS)
  const model = { ...emptyModel(language), metric, filters, parser, aggregation: random.pick(offered).aggregation }
  return {
    ...model,
    measured: needsMeasured(model) ? name() : '',
    groupBy: canGroup(model) ? [...new Set(several(0, 2, name))] : [],
    window: hasWindow(model) ? random.pick([model.window, '5m', '${step}']) : model.window,
  }
}

test.each<Language>(['logql', 'promql', 'traceql'])('a model is read back from its %s', async (language) => {
  const random = new Random(1)
  for (let round = 0; round < 400; round += 1) {
    const model = randomModel(random, language)
    const text = writeQuery(model)
    expect(readQuery(await parse(text, language)), text).toEqual(model)
  }
})

test.each<[Language, string, string]>([
  ['promql', "sum(rate(a{b='c'}[5m])) by (d)", 'sum by (d) (rate(a{b="c"}[5m]))'],
  [
    'promql',
    'histogram_quantile(.9,sum by(a,le)(rate(b_bucket[1h])))',
    'histogram_quantile(0.9, sum by (le, a) (rate(b_bucket[1h])))',
  ],
  ['promql', 'up{a="\\x41"}', 'up{a="A"}'],
  ['logql', '{a="b"} | json | c>5 |= `d`', '{a="b"} |= "d" | json | c > 5'],
  ['logql', '{service_name=~".+",a!="b"}', '{service_name=~".+", a!="b"}'],
  ['traceql', '{.a-b=1&&duration>1.5s}|rate()by(name)', '{ .a-b = 1 && duration > 1.5s } | rate() by (name)'],
])('other spellings of %s are read: %s', async (language, text, written) => {
  const model = readQuery(await parse(text, language))
  expect(model && writeQuery(model)).toBe(written)
})

test.each<[Language, string]>([
  ['promql', 'up # the targets'],
  ['promql', 'up offset 5m'],
  ['promql', 'sum by ($group) (up)'],
  ['promql', '${metric}_total'],
  ['logql', '{a="b"} /* c */ |= "d"'],
  ['traceql', '{ .a = .b }'],
  ['promql', 'sum without (a) (up)'],
  ['promql', 'sum(rate(a_sum[5m])) / sum(rate(a_count{b="c"}[5m]))'],
  ['promql', 'histogram_quantile(0.999, sum by (le) (rate(a_bucket[5m])))'],
  ['promql', 'histogram_quantile(0.95, sum(rate(a_bucket[5m])))'],
  ['promql', 'rate(a[5m:1m])'],
  ['logql', '{a="b"} | line_format "{{.c}}" |= "d"'],
  ['logql', '{a="b"} |= "c" or "d"'],
  ['logql', '{a="b"} | json c="d.e"'],
  ['logql', '{a="b"} | json | c="d" | logfmt'],
  ['logql', '{a="b"} | c="d" or e="f"'],
  ['logql', 'avg_over_time({a="b"} | unwrap c [5m])'],
  ['logql', '{a="b"'],
  ['traceql', '{ .a = 1 || .b = 2 }'],
  ['traceql', '{ (.a = 1 || .b = 2) }'],
  ['traceql', '{ (.a = 1 && .a = 2) }'],
  ['traceql', '{ .a = 1 } >> { .b = 2 }'],
  ['traceql', '{ } | quantile_over_time(duration, .5, .9)'],
])('what the model cannot say is not read as %s: %s', async (language, text) => {
  expect(readQuery(await parse(text, language, text === '{a="b"'))).toBeUndefined()
})

test.each<[Language, string, string, string | undefined, string]>([
  [
    'promql',
    'sum by (http_route) (rate(http_server_request_duration_seconds_count{job="checkout"}[5m]))',
    'Requests per second of checkout by route',
    'reqps',
    'timeseries',
  ],
  [
    'promql',
    'histogram_quantile(0.95, sum(rate(http_request_duration_seconds[5m])))',
    'p95 request duration',
    's',
    'timeseries',
  ],
  ['promql', 'sum(rate(job_seconds_sum[5m])) / sum(rate(job_seconds_count[5m]))', 'Average job', 's', 'timeseries'],
  ['promql', 'sum(rate(sent_bytes_total{job=~"$job"}[5m]))', 'Sent bytes per second of $job', 'Bps', 'timeseries'],
  ['promql', 'count(memory_bytes{pod!="a"})', 'Number of memory series where pod is not a', undefined, 'timeseries'],
  ['promql', 'topk(3, max by (pod) (memory_bytes))', 'Memory bytes', 'bytes', 'timeseries'],
  [
    'logql',
    '{service_name="pay"} |~ "(?i)card" | detected_level="error"',
    'Error logs of pay with “card”',
    undefined,
    'logs',
  ],
  ['logql', '{service_name=~".+"} | stats count() by (service_name)', 'Number of logs by service', undefined, 'table'],
  ['logql', '{app="a"} | line_format "{{.b}}"', 'Logs of a', undefined, 'logs'],
  ['traceql', '{ resource.service.name = "pay" && status = error }', 'Failed traces of pay', 'ms', 'table'],
  ['traceql', '{ kind = server } | rate() by (span.http.route)', 'Requests per second by route', 'reqps', 'timeseries'],
  ['traceql', '{ } | quantile_over_time(duration, 0.99) by (name)', 'p99 duration by name', 's', 'timeseries'],
])('a query of %s is described: %s', async (language, text, title, unit, panelType) => {
  expect(describeQuery(await parse(text, language))).toMatchObject({ title, unit, panelType })
})

test('a second value of a field of spans joins the first', async () => {
  const both = withSpanValue(await traceql('{ name = "a" } | rate()'), 'name', '"b"', true)
  expect(both).toBe('{ (name = "a" || name = "b") } | rate()')
  expect(withSpanValue(await traceql(both), 'name', '"a"', true)).toBe('{ name = "b" } | rate()')
  expect(withSpanValue(await traceql(both), 'name', '"a"', false)).toBe('{ name = "b" && name != "a" } | rate()')
  expect(withSpanValue(await traceql('{ .a = 1 } >> { }'), 'name', '"b"', true)).toBe('{ .a = 1 && name = "b" } >> { }')
  expect(keptSpanValues(await traceql('{ (.a = 1 || .a = "1") && .b = 2 }'), '.a')).toEqual({
    kept: ['1', '"1"'],
    others: '{ .b = 2 }',
  })
})

const modelsOf = (texts: string[], language: Language = 'promql') =>
  Promise.all(texts.map(async (text) => readQuery(await parse(text, language)) ?? expect.unreachable(text)))

const OPERANDS = {
  promql: ['sum(rate(a{b=") or ("}[5m]))', 'sum(rate(a_sum[5m])) / sum(rate(a_count[5m]))'],
  logql: ['sum(rate({a="b"} |= "(" [5m]))', 'avg_over_time({a="b"} | unwrap duration(c) | __error__="" [5m]) by ()'],
  traceql: ['{ status = error } | rate()', '{ } | rate()'],
}

test.each(['promql', 'logql', 'traceql'] as const)('formulas in %s are read back', async (language) => {
  for (const arithmetic of ['A / B', '100 * (1 - A / B)', 'A / (A + B)', '(A - B) / 0.5']) {
    const formula = { operands: await modelsOf(OPERANDS[language], language), arithmetic }
    expect(readFormula(await parse(writeFormula(formula), language))).toEqual(formula)
  }
})

test.each(['(a or b) / (c)', '(a) / on (x) (b)', '(a) > (b)', '(a) / (b) # note', '(a', '1 + 2', ''])(
  'the builder does not take %s for a formula, of which it would lose a part',
  async (text) => expect(readFormula(await parse(text, 'promql', text === '(a'))).toBeUndefined(),
)

test.each(['A /', 'A / C', 'A B', '(A', 'A)', '2'])('the arithmetic %s is rejected', async (arithmetic) => {
  expect(formulaProblem({ operands: await modelsOf(['a', 'b']), arithmetic })).toContain('Combine A, B')
})

test('all queries of a formula get the same groups and window', async () => {
  for (const texts of [
    ['rate(a[5m])', 'rate(b[5m])', 'rate(a[1h])', 'rate(b[1h])'],
    ['sum(a)', 'max(b)', 'sum by (c) (a)', 'max by (c) (b)'],
  ]) {
    const [operands, after] = [await modelsOf(texts.slice(0, 2)), await modelsOf(texts.slice(2))]
    expect(withOperand({ operands, arithmetic: 'A / B' }, 0, after[0] as QueryModel).operands).toEqual(after)
  }
  expect(withGrouping(await promql('sum(a{d="by (e)"}) / max(b) by (f)'), 'c')).toBe(
    'sum by (c) (a{d="by (e)"}) / max(b) by (f, c)',
  )
})

test('a formula leads to the lines and spans of its first query', async () => {
  const text = async (language: 'logql' | 'traceql') =>
    writeFormula({ operands: await modelsOf(OPERANDS[language], language), arithmetic: '1 - (A / B)' })
  expect([linesOf(await logql(await text('logql'))), spansetOf(await traceql(await text('traceql')))]).toEqual([
    '{a="b"} |= "("',
    '{ status = error }',
  ])
  expect(withCondition(await traceql('{ .a || .b && .c = "x&&y" }'), '.d')).toBe('{ (.a || .b && .c = "x&&y") && .d }')
})

test.each(Object.entries(TEMPLATES))('the form shows all of the template “%s”', async (_, text) => {
  const rule = parseYaml(text)
  const parts = readSelector(rule.signal, await parse(rule.selector, LANGUAGES[rule.signal as SignalName]))
  expect(parts && selectorText(rule.signal, parts)).toBe(rule.selector)
  const field = NAMES_FIELDS[rule.action]
  if (field) expect(readNames(field, rule[field.key])).toHaveLength(1)
})

test('values with separators and quotes are read back', async () => {
  const rows = [{ name: 'a', operator: '=~', value: '}, "x" | y && \\d' }]
  const ofLogs = { matchers: rows, contains: '" | b', filters: rows }
  expect(readSelector('logs', await logql(selectorText('logs', ofLogs)))).toEqual(ofLogs)
  const ofSpans = {
    matchers: [...rows.map((row) => ({ ...row, name: '.a' })), { name: 'span.code', operator: '=', value: '200' }],
    contains: '',
    filters: [],
  }
  expect(readSelector('traces', await traceql(selectorText('traces', ofSpans)))).toEqual(ofSpans)
})

test.each([
  ['logs', '{a="b"} | json | status < 400'],
  ['logs', '{a="b"} | json'],
  ['logs', '{a="b"} |= "x" |= "y"'],
  ['logs', '{a="b"} |= "x\\ny"'],
  ['logs', '{a="b"} | status=200'],
  ['logs', '{a="b"} |> "<_> x"'],
  ['metrics', 'up{job="a"}'],
  ['traces', '{ .a = "b" || .c = "d" }'],
  ['traces', '{ span.code = "200" }'],
])('a selector of %s that rows would change stays a text: %s', async (signal, selector) => {
  expect(readSelector(signal, await parse(selector, LANGUAGES[signal as SignalName]))).toBeUndefined()
})
