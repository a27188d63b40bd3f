import { expect, test } from 'vitest'
import { csvCell, fileName, tableFile } from './files'

const COLUMNS = [
  { title: 'time', isTime: true, cells: [0, 60_000] },
  { title: 'a, b', cells: [1.5, null] },
  { title: 'a, b', cells: ['=x', '-2'] },
]

test('no part of a cell becomes a formula', () => {
  const cells = ['a-b=c', '-1.5', '-Inf', ' ＠a', 'x;=1+1', 'x\t+1', 'x;"=1', 'x\n-1']
  const expected = ['a-b=c', '-1.5', "'-Inf", " '＠a", "x;'=1+1", "x\t'+1", `"x;""'=1"`, `"x\n'-1"`]
  expect(cells.map(csvCell)).toEqual(expected)
})

test('tables become files', () => {
  expect(tableFile(COLUMNS, 'csv')).toBe(
    `time,"a, b","a, b 2"\n1970-01-01T00:00:00.000Z,1.5,'=x\n1970-01-01T00:01:00.000Z,,-2\n`,
  )
  expect(JSON.parse(tableFile(COLUMNS, 'json'))).toEqual([
    { time: '1970-01-01T00:00:00.000Z', 'a, b': 1.5, 'a, b 2': '=x' },
    { time: '1970-01-01T00:01:00.000Z', 'a, b': null, 'a, b 2': '-2' },
  ])
  expect(fileName('CPU / Ü %', 0, 'csv')).toBe('CPU-Ü-1970-01-01-00-00.csv')
})
