// Why a panel has no data, in words.

import { fetchMetricLabelValues, parseMetricQuery } from '../../api/prometheus'
import type { PromNode } from '../../language/explainPromql'
import { withFixedWindow } from '../../language/windows'
import type { TimeRange } from '../../state/time'

const nodesOf = (node: PromNode | null | undefined): PromNode[] =>
  node ? [node, ...[node.lhs, node.rhs, node.param, node.expr, ...(node.args ?? [])].flatMap(nodesOf)] : []

const metricOf = ({ matchers }: PromNode) =>
  matchers?.find(({ name, type }) => name === '__name__' && type === '=')?.value

let known: { key: string; names: Promise<Set<string>> } | undefined

/** All metrics of a range, queried once for all panels of a dashboard. */
function knownMetrics(range: TimeRange): Promise<Set<string>> {
  const key = `${range.startMs} ${range.endMs}`
  if (known?.key !== key) {
    const names = fetchMetricLabelValues('__name__', range).then((found) => new Set(found))
    known = { key, names }
  }
  return known.names
}

/** Start of the sentence for a panel whose metrics are all there. */
export const METRICS_EXIST = 'The metrics exist'
const RATE_HINT = ' A rate needs two samples.'

/**
 * Whether an integration's text for an empty panel cannot be the reason. A collector that the panel needs is not missing if the metrics
 * are there, and a rate may only lack its second sample. Other texts, such as that no limit is set, explain just this case.
 */
export const isTooEarly = (text: string, reason: string): boolean =>
  reason.startsWith(METRICS_EXIST) &&
  ((text.includes(' needs ') && text.startsWith('This')) || reason.endsWith(RATE_HINT))

/** One sentence for a panel whose PromQL queries found nothing. */
export async function whyEmpty(queries: string[], range: TimeRange): Promise<string> {
  const nodes = (await Promise.all(queries.map((query) => parseMetricQuery(withFixedWindow(query))))).flatMap(nodesOf)
  const names = [...new Set(nodes.flatMap((node) => metricOf(node) ?? []))]
  const stored = await knownMetrics(range)
  const missing = names.filter((name) => !stored.has(name))
  const [first] = missing
  if (first === undefined) {
    const hasRate = nodes.some(({ func }) => ['rate', 'irate', 'increase'].includes(func?.name ?? ''))
    return `${METRICS_EXIST}, but no series matches the query’s labels, conditions and window.${hasRate ? RATE_HINT : ''}`
  }
  const others = missing.length > 1 ? ` and ${missing.length - 1} more` : ''
  return first.includes(':')
    ? `${first}${others} ${others ? 'are missing. Recording rules create these metrics' : 'is missing. A recording rule creates this metric'}: load the rules of this dashboard.`
    : `There are no samples of ${first}${others} in this range.`
}
