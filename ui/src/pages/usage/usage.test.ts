import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { retentionText, yamlText } from './ruleText'
import { growthText, lastMonths } from './texts'

test.each(['', 'null', '1e3', '7d', "it's: #1", '{a=~"\\d"} |> `<_>`', 'a\naction: drop', 'é\t'])(
  'a YAML parser reads %j back',
  (selector) => {
    const rule = { selector, rate: 0.1, fields: [selector] }
    expect(parse(yamlText(rule))).toEqual(rule)
    expect(parse(retentionText([rule, rule])).limits_config.retention_stream).toEqual([rule, rule])
  },
)

test('growth has a sign, and needs an earlier volume', () => {
  expect([0, 95, 100, 150, 3000].map((now) => growthText(now, 100))).toEqual(['−100 %', '−5 %', '0 %', '+50 %', '×30'])
  expect(growthText(1, 0)).toBe('new')
})

test('the list of months skips none after a long month', () => {
  expect(lastMonths(Date.UTC(2026, 2, 31), 4)).toEqual(['2026-03', '2026-02', '2026-01', '2025-12'])
})
