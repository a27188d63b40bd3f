import { expect, test } from 'vitest'
import { foldCalls, layout } from './mapLayout'

test('services that call each other have places', () => {
  const call = (from: string, to: string) => ({ from, to, perSecond: 1, failedShare: 0 })
  const calls = [call('accounts', 'checkout'), call('checkout', 'accounts'), call('checkout', 'bank')]
  const { services, lines, rows, columns } = layout(['accounts', 'checkout', 'bank'], calls)
  const numbers = [rows, columns, ...[...services.values()].flatMap(({ column, row }) => [column, row])]
  expect(services.size).toBe(3)
  expect(lines).toHaveLength(3)
  expect(numbers.every(Number.isFinite)).toBe(true)
})

test('a folded map keeps failing calls, then busy ones', () => {
  const calls = Array.from({ length: 134 }, (_, at) => ({
    from: 'gateway',
    to: `s${at}`,
    perSecond: at + 1,
    failedShare: at === 0 ? 0.5 : 0,
  }))
  expect(foldCalls(calls, 3).map(({ to }) => to)).toEqual(['s0', 's132', 's133'])
})
