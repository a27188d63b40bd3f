import { expect, test } from 'vitest'
import { callsOf, isCounted, peerOf, type SampledSpan } from './callSample'

const span = (id: string, parent: string, service: string, kind: string, peer = '', more = {}): SampledSpan => ({
  id,
  seconds: 1,
  peer,
  values: { 'span:parentID': parent, 'service.name': service, kind, ...more },
})
const trace = [
  span('1', '', 'web', 'server'),
  span('2', '1', 'web', 'client', 'cart.local'),
  span('3', '2', 'cart', 'server'),
  span('4', '3', 'cart', 'client', 'redis', { 'db.system': 'redis', status: 'error' }),
  span('5', '3', 'cart', 'client', 'redis', { 'db.system': 'redis' }),
  span('6', '3', 'cart', 'producer', 'orders'),
  span('7', '3', 'cart', 'client', 'bank.example'),
]
const rates = new Map([['cart', 10]])

test('a sample names services and peers once, and is scaled to the exact rate', () => {
  expect(callsOf([trace], rates).map((one) => [one.from, one.to, one.kind, one.perSecond, one.failedShare])).toEqual([
    ['web', 'cart', 'service', 10, 0],
    ['cart', 'redis', 'database', 20, 0.5],
    ['cart', 'orders', 'queue', 10, 0],
    ['cart', 'bank.example', 'external', 10, 0],
  ])
})

test('span metrics that lack most requests do not count', () => {
  const calls = callsOf([trace], rates)
  expect(isCounted(calls, rates)).toBe(true)
  expect(isCounted(calls, new Map([['cart', 200]]))).toBe(false)
})

test('a URL names the peer if no other attribute does, and its password is left out', () => {
  expect(peerOf({ 'http.url': 'http://ann:p@ss@bank.example:8443/pay?to=a@b' })).toBe('bank.example:8443')
  expect(peerOf({ 'url.full': 'https://10.0.0.1/', 'server.address': 'bank.example' })).toBe('bank.example')
  expect(peerOf({ 'http.url': '/login?next=http://shop.example' })).toBe('')
})
