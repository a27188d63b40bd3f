import { expect, test } from 'vitest'
import { indentedJson, jsonMembers } from './jsonText'

test('members keep their source text and order', () => {
  const text = '{"2": 1823456789012345675, "1":10.50 ,"a\\"":[1e3, {"b":"]"}],"c":{}}'
  expect(jsonMembers(text)).toEqual([
    ['2', '1823456789012345675'],
    ['1', '10.50'],
    ['a"', '[1e3, {"b":"]"}]'],
    ['c', '{}'],
  ])
  expect([jsonMembers('[ ]'), jsonMembers('1'), jsonMembers('[",", 2]')].map(String)).toEqual(['', '', '0,",",1,2'])
})

test('the layout is that of JSON.stringify, but numbers stay', () => {
  for (const value of [{}, [], [[], {}], { a: [1, { b: null, c: '{",:\\' }], d: { e: [] } }])
    expect(indentedJson(JSON.stringify(value))).toBe(JSON.stringify(value, null, 2))
  expect(indentedJson('[1823456789012345675,10.50]')).toBe('[\n  1823456789012345675,\n  10.50\n]')
})
