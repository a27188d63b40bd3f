import { expect, test } from 'vitest'
import { openJoin, withoutJoins } from './joins'

test('the cursor is in the innermost query that is open', () => {
  expect(openJoin('{a="b"} | trace in traceql({ sta')).toEqual({ language: 'traceql', from: 27 })
  expect(openJoin('logql(rate({a="b"} | x in promql(u')).toEqual({ language: 'promql', from: 33 })
  expect(openJoin('logql(rate({a="b"} | x in promql(up) ')).toEqual({ language: 'logql', from: 6 })
  expect(openJoin('logql(rate({a="b"}[1m]))')).toBeUndefined()
  expect(withoutJoins('{ a in logql({b="c"}) && ')).toBe('{ a in logql()        && ')
})
