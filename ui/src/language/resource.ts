// One thing has different names in logs, metrics and traces. Links between the pages translate them by this table.

import { descendants, findAll, type Syntax } from './syntax'
import { quoted } from './tokens'

interface Names {
  logs: string[]
  traces: string[]
  metrics: string[]
}

const TABLE: Names[] = [
  { logs: ['service_name'], traces: ['resource.service.name'], metrics: ['service_name', 'service', 'job'] },
  {
    logs: ['namespace', 'service_namespace', 'k8s_namespace_name'],
    traces: ['resource.service.namespace', 'resource.k8s.namespace.name'],
    metrics: ['namespace', 'k8s_namespace_name'],
  },
  { logs: ['pod', 'k8s_pod_name'], traces: ['resource.k8s.pod.name'], metrics: ['pod', 'k8s_pod_name'] },
  {
    logs: ['host', 'instance'],
    traces: ['resource.host.name', 'resource.service.instance.id'],
    metrics: ['instance', 'host', 'host_name'],
  },
]

export type SignalName = keyof Names

export const LANGUAGES = { metrics: 'promql', logs: 'logql', traces: 'traceql' } as const

interface Equality {
  name: string
  value: string
}

/** Fields that a query compares for equality. */
export function equalities(syntax: Syntax): Equality[] {
  const selectors = findAll(syntax, 'selector').slice(0, syntax.language === 'logql' ? 1 : undefined)
  return selectors.flatMap(descendants).flatMap((name, at, all) => {
    const [operator, literal] = [all[at + 1], all[at + 2]]
    return operator?.text === '=' && literal?.kind === 'string' ? [{ name: name.value, value: literal.value }] : []
  })
}

/** The names that a field may have in another signal. Logs and metrics of one collector often share their labels. */
export function counterparts(from: SignalName, name: string, to: SignalName): string[] {
  const known = TABLE.find((row) => row[from].includes(name))?.[to] ?? []
  return to === 'logs' ? [...new Set([name, ...known])] : known
}

/** Query of another signal for the same service, pod …; empty when the query names none. */
export function translated(from: SignalName, syntax: Syntax, to: SignalName, known?: Set<string>): string {
  const found = equalities(syntax).flatMap(({ name, value }) => {
    const names = TABLE.find((row) => row[from].includes(name))
    const other = names?.[to].find((one) => known === undefined || known.has(one))
    return other ? [{ name: other, value }] : []
  })
  if (found.length === 0) return ''
  if (to === 'traces') return `{ ${found.map(({ name, value }) => `${name} = ${JSON.stringify(value)}`).join(' && ')} }`
  return `{${found.map(({ name, value }) => `${name}=${quoted(value)}`).join(', ')}}`
}
