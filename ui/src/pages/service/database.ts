// Finds out whether a name is that of a database, a cache or a queue, and where its data is.

import type { Scope } from '../../api/findings'
import { server } from '../../api/info.svelte'
import { fetchLines } from '../../api/loki'
import { DB_SYSTEM } from '../../api/semconv'
import { fetchServiceCalls } from '../../api/serviceCalls'
import { joined } from '../../components/calls'
import type { Call } from '../../components/callSample'
import { logsQuery, peerCondition } from '../../components/serviceLinks'
import { searchSpans } from '../../components/spanSearch'
import { productNamed, productOfLines, type Product } from './products'
import { callsQuery, fetchCallRequests, fetchRouteLatencies, type Requests } from './requests'

export interface Database {
  product: Product | undefined
  /** Its name in the service map. */
  peer: string
  /** The names that its log and its exporter may have. */
  names: string[]
  /** The calls that it receives. */
  calls: Call[]
  /** The same calls as its requests. Their scope has the service of its log. */
  requests: Requests
  hasLogs: boolean
}

const SAMPLED_LINES = 20
const SYSTEM_ATTRIBUTES = [...DB_SYSTEM, 'messaging.system']

const callsTo = (name: string, calls: Call[]) =>
  calls.filter(({ to, kind }) => to === name && (kind === 'database' || kind === 'queue'))

/** The calls that the service graph has counted for the first of `names` that has any. */
async function fetchCounted(names: string[], { range }: Scope, signal: AbortSignal): Promise<Call[]> {
  for (const name of server.start?.newestNs.traces ? names : []) {
    const calls = callsTo(name, joined(await fetchServiceCalls(range, name, signal)))
    if (calls.length > 0) return calls
  }
  return []
}

async function fetchProductOfSpans(selector: string, { range }: Scope, signal: AbortSignal) {
  const query = `${callsQuery(selector)} | select(${SYSTEM_ATTRIBUTES.map((name) => `span.${name}`).join(', ')})`
  const [span] = (await searchSpans(query, range, 1, signal)).flat()
  return SYSTEM_ATTRIBUTES.map((name) => productNamed(span?.values[name] ?? '')).find(Boolean)
}

/** The first of `names` that has log lines, with its newest lines. */
async function fetchLog(names: string[], { range }: Scope, signal: AbortSignal) {
  for (const name of server.start?.newestNs.logs ? names : []) {
    const { lines } = await fetchLines(logsQuery(name), range, { limit: SAMPLED_LINES, signal })
    if (lines.length > 0) return { name, lines: lines.map(({ text }) => text) }
  }
  return undefined
}

/** The database that the service of `scope` is, given its `calls`; null for any other service. */
export async function fetchDatabase(scope: Scope, known: Call[], signal: AbortSignal): Promise<Database | null> {
  const named = productNamed(scope.service)
  // Debian's log is that of `postgresql`, while the job of its exporter may be `postgres`.
  const names = [...new Set([scope.service, ...(named?.names ?? [])])]
  const [counted, log] = await Promise.all([fetchCounted(names, scope, signal), fetchLog(names, scope, signal)])
  const seen = counted.length > 0 ? counted : callsTo(scope.service, known)
  const peer = seen[0]?.to ?? named?.system ?? scope.service
  const selector = seen[0]?.selector ?? peerCondition(peer)
  const product =
    named ?? (seen[0] && (await fetchProductOfSpans(selector, scope, signal))) ?? productOfLines(log?.lines ?? [])
  if (!product && seen.length === 0) return null
  const callers = seen.map(({ from, perSecond, failedShare }) => ({ name: from, perSecond, failedShare }))
  const own = { ...scope, service: log?.name ?? scope.service }
  const requests = await fetchCallRequests(own, peer, selector, callers, signal)
  const database = { product, peer, names, requests, hasLogs: log !== undefined }
  if (requests.family) return { ...database, calls: seen }
  const latencies = await fetchRouteLatencies(requests, signal)
  const kind = seen[0]?.kind ?? (product?.isBroker ? 'queue' : 'database')
  const calls = requests.routes.map(({ name, ...rates }): Call => ({
    ...rates,
    from: name,
    to: peer,
    kind,
    selector,
    isEstimate: false,
    p95S: latencies.get(name)?.[1] ?? 0,
  }))
  return { ...database, calls }
}
