// One thing has different names in logs, metrics and traces. Links between the pages translate them by this table.

import { parseLogQuery } from './logql'
import { quoted, tokenize, unquoted } from './tokens'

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

interface Equality {
  name: string
  value: string
}

/** Fields that a query compares for equality. */
export function equalities(signal: SignalName, query: string): Equality[] {
  if (signal === 'logs') {
    return (parseLogQuery(query)?.matchers ?? []).flatMap(({ name, op, value }) =>
      op === '=' ? [{ name, value }] : [],
    )
  }
  const tokens = tokenize(query)
  return tokens.flatMap((token, at) => {
    const [op, value] = [tokens[at + 1], tokens[at + 2]]
    return token.type === 'word' && op?.text === '=' && value?.type === 'string'
      ? [{ name: token.text, value: unquoted(value.text) }]
      : []
  })
}

/** The names that a field may have in another signal. Logs and metrics of one collector often share their labels. */
export function counterparts(from: SignalName, name: string, to: SignalName): string[] {
  const known = TABLE.find((row) => row[from].includes(name))?.[to] ?? []
  return to === 'logs' ? [...new Set([name, ...known])] : known
}

/** Query of another signal for the same service, pod …; empty when the query names none. */
export function translated(from: SignalName, query: string, to: SignalName, known?: Set<string>): string {
  const found = equalities(from, query).flatMap(({ name, value }) => {
    const names = TABLE.find((row) => row[from].includes(name))
    const other = names?.[to].find((one) => known === undefined || known.has(one))
    return other ? [{ name: other, value }] : []
  })
  if (found.length === 0) return ''
  if (to === 'traces') return `{ ${found.map(({ name, value }) => `${name} = ${JSON.stringify(value)}`).join(' && ')} }`
  return `{${found.map(({ name, value }) => `${name}=${quoted(value)}`).join(', ')}}`
}
