import { expect, test } from 'vitest'
import { ratioOf, shareFilters, withOperand, withShare } from './formula'
import { emptyModel, type Filter } from './model'

test('a share is that of the filters on level and status, wherever they stand', () => {
  const filter = (name: string): Filter => ({ name, origin: 'label', operator: '=', values: ['x'] })
  const ratio = (...names: string[]) => ratioOf({ ...emptyModel('logql'), filters: names.map(filter) })
  const own = (...names: string[]) => shareFilters(ratio(...names))?.map(({ name }) => name)
  expect(own('detected_level', 'route')).toEqual(['detected_level'])
  expect(own('span.http.status_code', 'env', 'status')).toEqual(['span.http.status_code', 'status'])
  expect(own('env', 'route', 'job')).toEqual(['route'])
  const formula = ratio('status', 'route')
  const route = formula.operands[0]?.filters.slice(1) ?? []
  expect(withShare(formula, route).operands[1]?.filters).toEqual([filter('status')])
})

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
