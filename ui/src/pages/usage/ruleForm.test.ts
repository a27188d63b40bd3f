import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { NAMES_FIELDS, readNames, readSelector, selectorText } from './ruleForm'
import { TEMPLATES } from './ruleText'

test.each(Object.entries(TEMPLATES))('the form shows all of the template “%s”', (_, text) => {
  const rule = parse(text)
  const parts = readSelector(rule.signal, rule.selector)
  expect(parts && selectorText(rule.signal, parts)).toBe(rule.selector)
  const field = NAMES_FIELDS[rule.action]
  if (field) expect(readNames(field, rule[field.key])).toHaveLength(1)
})

test('values with separators and quotes are read back', () => {
  const rows = [{ name: 'a', operator: '=~', value: '}, "x" | y && \\d' }]
  const ofLogs = { matchers: rows, contains: '" | b', filters: rows }
  expect(readSelector('logs', selectorText('logs', ofLogs))).toEqual(ofLogs)
  const ofSpans = { matchers: [...rows, { name: 'span.code', operator: '=', value: '200' }], contains: '', filters: [] }
  expect(readSelector('traces', selectorText('traces', ofSpans))).toEqual(ofSpans)
})

test.each([
  ['logs', '{a="b"} | json | status < 400'],
  ['logs', '{a="b"} | json'],
  ['logs', '{a="b"} |= "x" |= "y"'],
  ['logs', '{a="b"} |= "x\\ny"'],
  ['logs', '{a="b"} | status=200'],
  ['logs', '{a="b"} |> "<_> x"'],
  ['metrics', 'up{job="a"}'],
  ['traces', '{ a = "b" || c = "d" }'],
  ['traces', '{ span.code = "200" }'],
])('a selector of %s that rows would change stays a text: %s', (signal, selector) => {
  expect(readSelector(signal, selector)).toBeUndefined()
})

test('keys with more than names are not shown as names', () => {
  const { relabel, transform } = NAMES_FIELDS
  expect(relabel && readNames(relabel, [{ action: 'labelkeep', regex: 'pod' }])).toBeUndefined()
  expect(transform && readNames(transform, ['set(span.name, "a")'])).toBeUndefined()
})
