import { expect, test } from 'vitest'
import type { ActiveAlert, Rule, Silence } from '../../api/alerts'
import { judged, rulesOf } from '../../api/alertRules'
import { commonLabels, isPaused, matchersOf, matchersText, pairsOf, pairsText, ruleName, withPause } from './rule'

test('matchers of silences as text', () => {
  const text = 'alertname="Disk\\"Full", host=~"db.*", env!="test", zone!~"a|b"'
  expect(matchersText(matchersOf(text))).toBe(text)
  expect(matchersOf('host=~"db.*"')).toEqual([{ name: 'host', value: 'db.*', isRegex: true, isEqual: true }])
  for (const wrong of ['', 'host', 'host=db', 'a="b" c="d"']) expect(() => matchersOf(wrong), wrong).toThrow('such as')
})

const rule = (name: string, labels: Record<string, string> = {}, alerts: ActiveAlert[] = []): Rule => ({
  type: 'alerting',
  name,
  query: 'up == 0',
  labels,
  alerts,
  health: 'ok',
})

test('rules of equal names in files and both APIs have keys of their own', () => {
  const definition = {
    name: 'alerts',
    rules: [
      { alert: 'Down', expr: 'up == 0' },
      { alert: 'Down', expr: 'up == 1' },
    ],
  }
  const group = { name: 'alerts', file: 'web', interval: 60, definition, rules: [rule('Down'), rule('Down')] }
  const groups = (['file', 'loki', 'prometheus'] as const).map((source) => ({ ...group, source }))
  const keys = rulesOf(groups).map(({ key }) => key)
  expect(keys).toHaveLength(6)
  expect(new Set(keys).size).toBe(6)
})

test('a silence of a rule names no template, and covers single alerts', () => {
  const alert = (host: string): ActiveAlert => ({
    labels: { alertname: 'Down', team: 'db', host },
    annotations: {},
    state: 'firing',
    value: '1',
  })
  const down = rule('Down', { team: 'db', host: '{{ $labels.instance }}' }, [alert('a'), alert('b')])
  expect(commonLabels(down)).toEqual({ alertname: 'Down', team: 'db' })
  const silence: Silence = {
    id: '1',
    status: { state: 'active' },
    matchers: matchersOf('host="a"'),
    startsAt: '',
    endsAt: '',
    createdBy: 'web',
    comment: '',
  }
  const found = judged(down, [silence])
  expect(found.map(({ alert, silence }) => [alert.labels.host, silence?.id])).toEqual([
    ['b', undefined],
    ['a', '1'],
  ])
})

test('labels as text', () => {
  const labels = { team: 'db', text: 'two\nlines: "quoted"', empty: '', quoted: '"x"' }
  expect(pairsOf(pairsText(labels))).toEqual(labels)
  expect(() => pairsOf('team payments')).toThrow('team payments')
})

test('a paused rule keeps its other notes', () => {
  const down = { alert: 'Down', expr: 'up == 0', annotations: { summary: 'down' } }
  expect(isPaused(withPause(down, true))).toBe(true)
  expect(withPause(withPause(down, true), false)).toEqual(down)
})

test('a title becomes a name', () => {
  expect(ruleName('Number of error logs with “card”')).toBe('NumberOfErrorLogsWithCard')
})
