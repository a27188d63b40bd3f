import { expect, test } from 'vitest'
import { withOperand } from './formula'
import { emptyModel, type Filter } from './model'

test('the divisor follows the variables of A, unless it has its own', () => {
  const filter = (name: string, value: string): Filter => ({ name, origin: 'label', operator: '=~', values: [value] })
  const [errors, service, zone] = [filter('level', 'error'), filter('app', '$app'), filter('zone', '$zone')]
  const model = (filters: Filter[]) => ({ ...emptyModel('logql'), filters })
  const divisor = (a: Filter[], b: Filter[], changed: Filter[]) =>
    withOperand({ operands: [model(a), model(b)], arithmetic: 'A / B' }, 0, model(changed)).operands[1]?.filters
  expect(divisor([errors], [], [errors, service])).toEqual([service])
  expect(divisor([errors, service], [service], [errors])).toEqual([])
  expect(divisor([errors], [zone], [errors, service])).toEqual([zone])
})
