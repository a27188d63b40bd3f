// Queries and addresses for the data of one service.

import type { NamedService, ServiceSummary } from '../api/findings'
import { ENVIRONMENT } from '../api/semconv'
import { escapedRegex, quoted } from '../language/tokens'
import { href, route } from '../state/route.svelte'
import { PEER_ATTRIBUTES, URL_ATTRIBUTES, type Call } from './callSample'

/** Spans that handle a request or a message. */
export const REQUESTS = '(kind = server || kind = consumer)'

const anyEquals = (fields: string[], value: string) =>
  `(${fields.map((field) => `${field} = ${JSON.stringify(value)}`).join(' || ')})`

/** One service, or all that have a name. */
export type Service = NamedService | string

const named = (service: Service): NamedService => (typeof service === 'string' ? { name: service } : service)

/** The environment and the namespace in the address. */
export const filters = () => ({ environment: route.get('environment'), namespace: route.get('namespace') })

/** The filters in the address, narrowed to the place of `service`. */
export function filtersOf(service: Service): ReturnType<typeof filters> {
  const [{ place }, { environment, namespace }] = [named(service), filters()]
  return {
    environment: place?.environment ?? environment,
    namespace: place?.namespace ?? place?.service_namespace ?? namespace,
  }
}

/** TraceQL for the spans of a service that meet `conditions` and the filters in the address. */
export function spansQuery(service: Service, ...conditions: string[]): string {
  const { name, selectors } = named(service)
  if (selectors) return `{ ${[selectors.spans, ...conditions].filter(Boolean).join(' && ')} }`
  const { environment, namespace } = filters()
  const all = [
    `resource.service.name = ${JSON.stringify(name)}`,
    environment &&
      anyEquals(
        ENVIRONMENT.map((name) => `resource.${name}`),
        environment,
      ),
    namespace && anyEquals(['resource.k8s.namespace.name', 'resource.service.namespace'], namespace),
    ...conditions,
  ]
  return `{ ${all.filter(Boolean).join(' && ')} }`
}

/** Condition for the client spans that name a database, a queue or an outside host. */
export function peerCondition(name: string): string {
  const isNamed = PEER_ATTRIBUTES.map((key) => `span.${key} = ${JSON.stringify(name)}`)
  const url = JSON.stringify(`^[^/]+://([^/?#]*@)?${escapedRegex(name)}([/?#].*)?$`)
  const hasUrl = URL_ATTRIBUTES.map((key) => `span.${key} =~ ${url}`)
  return `(${isNamed.join(' || ')} || (kind = client && (${hasUrl.join(' || ')})))`
}

export const logsQuery = (service: Service): string =>
  named(service).selectors?.lines ?? `{service_name=${quoted(named(service).name)}}`
export const errorLogsQuery = (service: ServiceSummary): string =>
  service.accessLog?.errorLines ?? `${logsQuery(service)} | detected_level=~"error|critical|fatal"`

export const serviceUrl = (service: Service): string =>
  href('service', { name: named(service).name, ...filtersOf(service) })
export const peerUrl = (name: string): string => href('traces', { q: `{ ${peerCondition(name)} }` })
export const requestsUrl = (service: Service, ...conditions: string[]): string =>
  href('traces', { q: spansQuery(service, REQUESTS, ...conditions) })
/** Address of the lines of an access log, the slowest request first. */
export const slowLinesUrl = (service: Service): string =>
  href('logs', { q: `${logsQuery(service)} | parse | sort by (duration_s desc)` })

/** Address of the traces with a call, or of those in which it failed. */
export function callUrl({ from, to, kind, peer = to, selector, hasMessages }: Call, isFailed: boolean): string {
  const failed = isFailed ? 'status = error' : ''
  if (kind !== 'service') return href('traces', { q: spansQuery(from, selector ?? peerCondition(peer), failed) })
  const children = `${spansQuery(from)} > ${spansQuery(to, failed)}`
  const isLinked = `link:spanID in span:id of traceql(${spansQuery(from, 'kind = producer')})`
  const q = hasMessages ? `(${children}) || ${spansQuery(to, failed, isLinked)}` : children
  return href('traces', { q })
}
