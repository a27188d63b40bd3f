import { expect, test } from 'vitest'
import { executionsRegex, loggedStatement, withoutValues } from './statementText'

test.each([
  ["SELECT * FROM t2 WHERE name = 'O''Hara' AND id = 17;", 'SELECT * FROM t2 WHERE name = ? AND id = ?'],
  ['SELECT a\n\tFROM t /* trace 7 */ WHERE id IN ($1, $2, $3)', 'SELECT a FROM t WHERE id IN (?)'],
  ["INSERT INTO t VALUES (1, 'a'), (2.5, 'b')", 'INSERT INTO t VALUES (?)'],
])('%s loses its values, and is found without them', (statement, pattern) => {
  expect(withoutValues(statement)).toBe(pattern)
  const regex = new RegExp(executionsRegex(pattern).replace('(?s)', ''), 's')
  expect([regex.test(statement), regex.test('SELECT b FROM t')]).toEqual([true, false])
})

test('the slow statements in the logs of databases are read', () => {
  const lines = [
    '2027-01-05 15:44:02.487 UTC [9] LOG:  duration: 1500.0 ms  execute <unnamed>: SELECT 1',
    '{"error_severity":"LOG","message":"duration: 1500.0 ms  statement: SELECT 1","backend_type":"client backend"}',
    '# User@Host: a[a]\n# Query_time: 1.5  Lock_time: 0.0\nuse shop;\nSET timestamp=17;\nSELECT 1',
  ]
  for (const line of lines) expect(loggedStatement(line)).toEqual({ text: 'SELECT 1', seconds: 1.5 })
  expect(loggedStatement('LOG:  duration: 1500.0 ms')).toBeUndefined()
})
