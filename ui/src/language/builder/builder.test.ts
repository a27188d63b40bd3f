import { describe, expect, test } from 'vitest'
import { Random } from '../../../shop/random'
import type { Language } from '../joins'
import { alternatives } from '../tokens'
import { choicesFor, withChoice } from './choices'
import { describeQuery } from './describe'
import { canGroup, emptyModel, hasWindow, needsMeasured, type Filter, type Operator, type QueryModel } from './model'
import { readQuery, writeQuery } from './text'
import { attributeField, keptSpanValues, withListedCondition } from './traceql'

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
const LOG_NAMES = ['a', 'service_name', 'größe', '日本', 'json', 'jsonx', '_x1', 'stats', 'drop']
const METRICS = ['up', 'a:b', 'sum', 'rate', 'inf', 'on', 'took_bucket', 'took_sum', 'took.s_sum', 'took_count']
const NO_METRICS = { names: [], metadata: {} }

function randomModel(random: Random, language: Language): QueryModel {
  const several = <T>(min: number, max: number, make: () => T) => Array.from({ length: random.int(min, max) }, make)
  const text = (min = 0) => several(min, 5, () => random.pick(PIECES)).join('')
  const name = () => {
    if (language === 'logql') return random.pick(LOG_NAMES)
    if (language === 'promql') return random.chance(0.5) ? random.pick(['le', 'by', 'a.b']) : text(1)
    return random.chance(0.3) ? random.pick(['name', 'trace:id']) : attributeField(random.pick(['span', '']), text(1))
  }
  function filter(origin: Filter['origin']): Filter {
    if (origin === 'text')
      return { name: '', origin, operator: random.pick([...MATCHERS, '|>', '!>']), values: [text()] }
    const compares = language === 'traceql' || origin !== 'label'
    const operator = random.pick(compares ? [...MATCHERS, ...COMPARISONS] : MATCHERS)
    if (COMPARISONS.includes(operator)) return { name: name(), origin, operator, values: [random.pick(NUMBERS)] }
    const literal = () => (random.chance(0.7) ? JSON.stringify(text()) : random.pick(['200', 'error', 'nil']))
    const values = several(1, operator.endsWith('~') ? 1 : 3, language === 'traceql' ? literal : text)
    // The model says "one of" with a list, not with a regular expression.
    const isList = operator.endsWith('~') && (alternatives(values[0] ?? '')?.length ?? 0) > 1
    return isList ? filter(origin) : { name: name(), origin, operator, values }
  }
  const parser = language === 'logql' ? random.pick(['', 'json', 'logfmt']) : ''
  const origins: Filter['origin'][] = language === 'logql' ? ['label', 'text', 'metadata'] : ['label']
  const filters = origins.concat(parser ? ['line'] : []).flatMap((origin) => several(0, 2, () => filter(origin)))
  const metric = language !== 'promql' ? '' : random.chance(0.7) ? random.pick(METRICS) : text(1)
  const offered = choicesFor({ ...emptyModel(language), metric: metric && 'of_unknown_type' }, NO_METRICS)
  const model = { ...emptyModel(language), metric, filters, parser, aggregation: random.pick(offered).aggregation }
  return {
    ...model,
    measured: needsMeasured(model) ? name() : '',
    groupBy: canGroup(model) ? several(0, 2, name) : [],
    window: hasWindow(model) ? random.pick([model.window, '5m', '${step}']) : model.window,
  }
}

test.each<Language>(['logql', 'promql', 'traceql'])('a model is read back from its %s', (language) => {
  const random = new Random(1)
  for (let round = 0; round < 400; round += 1) {
    const model = randomModel(random, language)
    const text = writeQuery(model)
    expect(readQuery(text, language), text).toEqual(model)
  }
})

test.each<[Language, string, string]>([
  ['promql', "sum(rate(a{b='c'}[5m])) by (d)", 'sum by (d) (rate(a{b="c"}[5m]))'],
  [
    'promql',
    'histogram_quantile(.9,sum by(a,le)(rate(b_bucket[1h])))',
    'histogram_quantile(0.9, sum by (le, a) (rate(b_bucket[1h])))',
  ],
  ['logql', '{a="b"} | json | c>5 |= `d`', '{a="b"} |= "d" | json | c > 5'],
  ['logql', '{service_name=~".+",a!="b"}', '{service_name=~".+", a!="b"}'],
  ['traceql', '{.a-b=1&&duration>1.5s}|rate()by(name)', '{ .a-b = 1 && duration > 1.5s } | rate() by (name)'],
])('other spellings of %s are read: %s', (language, text, written) => {
  const model = readQuery(text, language)
  expect(model && writeQuery(model)).toBe(written)
})

test.each<[Language, string]>([
  ['promql', 'up # the targets'],
  ['promql', 'up offset 5m'],
  ['promql', 'up{a="\\x41"}'],
  ['promql', 'sum without (a) (up)'],
  ['promql', 'sum(rate(a_sum[5m])) / sum(rate(a_count{b="c"}[5m]))'],
  ['promql', 'histogram_quantile(0.999, sum by (le) (rate(a_bucket[5m])))'],
  ['promql', 'histogram_quantile(0.95, sum(rate(a_bucket[5m])))'],
  ['promql', 'rate(a[5m:1m])'],
  ['logql', '{a="b"} | line_format "{{.c}}" |= "d"'],
  ['logql', '{a="b"} |= "c" or "d"'],
  ['logql', '{a="b"} | json c="d.e"'],
  ['logql', '{a="b"} | json | logfmt'],
  ['logql', '{a="b"} | c="d" or e="f"'],
  ['logql', 'avg_over_time({a="b"} | unwrap c [5m])'],
  ['logql', '{a="b"'],
  ['traceql', '{ .a = 1 || .b = 2 }'],
  ['traceql', '{ (.a = 1 || .b = 2) }'],
  ['traceql', '{ (.a = 1 && .a = 2) }'],
  ['traceql', '{ .a = 1 } >> { .b = 2 }'],
  ['traceql', '{ } | quantile_over_time(duration, .5, .9)'],
])('what the model cannot say is not read as %s: %s', (language, text) => {
  expect(readQuery(text, language)).toBeUndefined()
})

describe('aggregations suit the type of a metric', () => {
  const types = { done: 'counter', used: 'gauge', native: 'histogram', classic: 'histogram' }
  const metadata = Object.fromEntries(Object.entries(types).map(([name, type]) => [name, [{ type, help: '' }]]))
  test.each([
    ['done', 'Rate', 'sum(rate(done[5m]))'],
    ['used', 'Maximum', 'max(used)'],
    ['used', 'Rate', undefined],
    ['native', 'p99', 'histogram_quantile(0.99, sum(rate(native[5m])))'],
    ['native', 'Average', 'histogram_avg(sum(rate(native[5m])))'],
    ['native', 'Request rate', 'histogram_count(sum(rate(native[5m])))'],
    ['classic_count', 'p50', 'histogram_quantile(0.5, sum by (le) (rate(classic_bucket[5m])))'],
    ['classic_bucket', 'Average', 'sum(rate(classic_sum[5m])) / sum(rate(classic_count[5m]))'],
    ['classic_sum', 'Request rate', 'sum(rate(classic_count[5m]))'],
  ])('%s: %s', (metric, label, expected) => {
    const model = { ...emptyModel('promql'), metric, window: '5m' }
    const choice = choicesFor(model, { names: ['classic_bucket'], metadata }).find((one) => one.label === label)
    expect(choice && writeQuery(withChoice(model, choice))).toBe(expected)
  })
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
])('a query of %s is described: %s', (language, text, title, unit, panelType) => {
  expect(describeQuery(text, language)).toMatchObject({ title, unit, panelType })
})

test('a second value of a field of spans joins the first', () => {
  const both = withListedCondition('{ name = "a" } | rate()', 'name = "b"')
  expect(both).toBe('{ (name = "a" || name = "b") } | rate()')
  expect(withListedCondition(both, 'name = "a"')).toBe('{ name = "b" } | rate()')
  expect(withListedCondition(both, 'name != "a"')).toBe('{ name = "b" && name != "a" } | rate()')
  expect(withListedCondition('{ .a = 1 } >> { }', 'name = "b"')).toBe('{ .a = 1 && name = "b" } >> { }')
  expect(keptSpanValues('{ (.a = 1 || .a = "1") && .b = 2 }', '.a')).toEqual({
    kept: ['1', '"1"'],
    others: '{ .b = 2 }',
  })
})
