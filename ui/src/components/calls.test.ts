import { expect, test, vi } from 'vitest'
import type { Report } from '../api/findings'
import type { Labels } from '../api/series'
import { fetchCalls } from './calls'

/** A service graph as rows of client, server, type of connection and rate, the rates of spans, and the traces that a query finds. */
const server = vi.hoisted(() => ({
  graph: [] as [string, string, string, number][],
  spanRates: [] as [string, string, number][],
  search: (_q: string): Labels[][] => [],
}))

vi.mock('../state/route.svelte', () => ({ route: {} }))
vi.mock('../api/info.svelte', () => ({ server: {} }))
vi.mock('../api/prometheus', () => ({
  fetchValues: () =>
    server.spanRates.map(([service, kind, value]) => ({ labels: { service, span_kind: `SPAN_KIND_${kind}` }, value })),
}))
vi.mock('../api/serviceCalls', () => ({
  fetchServiceCalls: () =>
    server.graph.map(([client, name, connectionType, requestsPerSecond]) => ({
      client,
      server: name,
      connectionType,
      requestsPerSecond,
      failuresPerSecond: 0,
    })),
}))
vi.mock('../api/client', () => ({
  getJson: (_path: string, { q }: { q: string }) => {
    const spanOf = ({ id, ...values }: Labels) => ({
      spanID: id,
      attributes: Object.entries(values).map(([key, stringValue]) => ({ key, value: { stringValue } })),
    })
    return { traces: server.search(q).map((spans) => ({ spanSets: [{ spans: spans.map(spanOf) }] })) }
  },
}))

const span = (id: string, parent: string, service: string, kind: string, more: Labels = {}): Labels => ({
  id,
  'span:parentID': parent,
  'service.name': service,
  kind,
  ...more,
})

/** The calls of `service`, or of all services if it is empty. Each of `names` handles 8 requests per second. */
async function callsOf(service: string, names: string[]): Promise<string[]> {
  const services = names.map((name) => ({ name, requestsPerSecond: { values: [8] } }))
  const report = { scope: { service, range: { startMs: 0, endMs: 3_600_000 } }, services } as Report
  const calls = await fetchCalls(report, new AbortController().signal)
  return calls.map((call) => `${call.from} > ${call.to} ${call.kind} ${call.isEstimate ? '≈' : ''}${call.perSecond}`)
}

test('the messages of a linked consumer come from the service graph', async () => {
  server.graph = [['shop', 'mail', 'messaging_system', 8]]
  server.spanRates = [['shop', 'PRODUCER', 8]]
  server.search = () => [[span('3', '', 'mail', 'consumer')]]
  expect(await callsOf('', ['shop', 'mail'])).toEqual(['shop > mail service 8'])
  expect(await callsOf('mail', ['mail'])).toEqual(['shop > mail service 8'])
})

test('a database may have the name of its service', async () => {
  server.spanRates = []
  server.search = () => [[span('1', '', 'bank', 'server'), span('2', '1', 'bank', 'client', { 'db.name': 'bank' })]]
  server.graph = []
  expect(await callsOf('bank', ['bank'])).toEqual(['bank > bank database ≈8'])
  server.graph = [
    ['user', 'bank', 'virtual_node', 7],
    ['bank', 'bank', '', 1],
    ['bank', 'bank', 'database', 20],
  ]
  expect(await callsOf('bank', ['bank'])).toEqual(['bank > bank database 20'])
})

test('the rate of a queue follows the counted messages, not their share of the sample', async () => {
  const message = span('2', '1', 'shop', 'producer', { 'messaging.destination.name': 'orders' })
  server.graph = [['user', 'shop', 'virtual_node', 8]]
  server.spanRates = [['shop', 'PRODUCER', 3]]
  server.search = () => [[span('1', '', 'shop', 'server'), message]]
  expect(await callsOf('shop', ['shop'])).toEqual(['shop > orders queue ≈3'])
})

test('both sides of a call may have one span id', async () => {
  server.graph = []
  server.spanRates = []
  server.search = () => [
    [
      span('1', '', 'shop', 'server'),
      span('2', '1', 'shop', 'client', { 'server.address': 'stock.local' }),
      span('2', '', 'stock', 'server'),
      span('3', '2', 'stock', 'internal'),
    ],
  ]
  expect(await callsOf('', ['shop', 'stock'])).toEqual(['shop > stock service ≈8'])
})
