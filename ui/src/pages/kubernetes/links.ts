// Addresses of the parts of a cluster, and of their lines, spans and metrics.

import { quoted } from '../../language/tokens'
import { href, hrefHere } from '../../state/route.svelte'
import { threeDigits, unitFormat } from '../../state/units'
import { WHOLE, type Pod, type Scope } from './cluster'
import { anyOf, both, matchers, RESOURCES, used, type Resource } from './queries'

export const TITLES: Record<Resource, string> = { cpu: 'CPU', memory: 'Memory' }
export const FORMATS: Record<Resource, (value: number) => string> = {
  cpu: (cores) => threeDigits(Math.round(cores * 1000) / 1000),
  memory: unitFormat('bytes'),
}

export const scopeHref = (scope: Partial<Scope>): string => hrefHere({ ...WHOLE, ...scope, view: null })
export const podHref = ({ namespace = '', pod = '' }: Partial<Scope>): string => scopeHref({ namespace, pod })
export const workloadHref = ({ namespace = '', kind = '', workload = '' }: Partial<Scope>): string =>
  scopeHref({ namespace, kind, workload })

/** Where the lines, events, spans and metrics of a scope are. `pods` are those that it has now. */
export function signalLinks(scope: Scope, pods: Pod[], of: string): Record<string, string> {
  const { node, namespace, pod, workload } = scope
  const names = pods.map((one) => one.pod)
  const selector = both(of, matchers({ node, namespace, pod }), workload && anyOf('pod', [workload, ...names]))
  const attributes = Object.entries({ node, namespace, pod }).filter(([, value]) => value)
  const conditions = attributes.map(([name, value]) => `resource.k8s.${name}.name = ${quoted(value)}`)
  if (workload) conditions.push(anyOf('resource.k8s.pod.name', [workload, ...names]))
  const name = pod || workload || node
  const events = `{${both('job="kubernetes-events"', of, matchers({ namespace }))}}${name && ` |= ${quoted(name)}`}`
  return {
    Logs: href('logs', { q: `{${selector}}` }),
    Events: href('logs', { q: events }),
    Traces: href('traces', { q: `{ ${conditions.join(' && ')} }` }),
    Metrics: href('metrics', { q: RESOURCES.map((resource) => used(resource, selector)) }),
  }
}
