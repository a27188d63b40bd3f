// Queries for the logs and traces behind one series of a panel.

import { fetchLabelNames, fetchLabelValues } from '../../api/loki'
import type { Labels } from '../../api/series'
import { parseQuery } from '../../api/syntax'
import { fetchTagValues } from '../../api/tempoTags'
import { linesOf } from '../../language/logql'
import { counterparts, equalities, LANGUAGES } from '../../language/resource'
import { quoted } from '../../language/tokens'
import { spansetOf, traceValue, withConditions } from '../../language/traceql'
import type { TimeRange } from '../../state/time'
import type { PanelQuery } from './panelData'

export interface PanelSeries {
  name: string
  labels: Labels
  query: PanelQuery
}

const VALUES_MAX = 5000

const ownLabels = (labels: Labels) => Object.entries(labels).filter(([name]) => !name.startsWith('__'))

/** The fields of the other signal that really have the series' service, pod or host as a value. */
async function sharedFields(
  { labels, query: { signal, text } }: PanelSeries,
  to: 'logs' | 'traces',
  valuesOf: (name: string) => Promise<string[]>,
): Promise<[string, string][]> {
  const fixed = equalities(await parseQuery(text, LANGUAGES[signal])).map(({ name, value }) => [name, value])
  const found = ownLabels({ ...Object.fromEntries(fixed), ...labels }).map(async ([name, value]) => {
    // A job may begin with its namespace, and an instance may end with a port.
    const forms = [value, value.replace(/^.*\/|:\d+$/g, '')]
    for (const other of counterparts(signal, name, to)) {
      const stored = await valuesOf(other)
      const same = forms.find((form) => stored.includes(form))
      if (same) return [[other, same] as const]
    }
    return []
  })
  return [...new Map((await Promise.all(found)).flat())]
}

/** Empty if no logs share a label with the series. */
export async function logsOf(series: PanelSeries, range: TimeRange, signal: AbortSignal): Promise<string> {
  const matcher = ([name, value]: [string, string]) => `${name}=${quoted(value)}`
  if (series.query.signal === 'logs') {
    const lines = linesOf(await parseQuery(series.query.text, 'logql'))
    return [lines, ...ownLabels(series.labels).map(matcher)].join(' | ')
  }
  const known = await fetchLabelNames(range, undefined, signal)
  const valuesOf = async (name: string) =>
    known.includes(name) ? fetchLabelValues(name, range, undefined, signal) : []
  const fields = await sharedFields(series, 'logs', valuesOf)
  return fields.length > 0 ? `{${fields.map(matcher).join(', ')}}` : ''
}

/** Empty if no spans share an attribute with the series. */
export async function tracesOf(series: PanelSeries, range: TimeRange, signal: AbortSignal): Promise<string> {
  if (series.query.signal === 'traces') {
    // The label `p` names a quantile.
    const groups = ownLabels(series.labels).filter(([name]) => name !== 'p')
    const conditions = groups.map(([name, value]) => `${name} = ${traceValue(name, value)}`)
    const spans = spansetOf(await parseQuery(series.query.text, 'traceql'))
    return withConditions(await parseQuery(spans, 'traceql'), conditions)
  }
  const valuesOf = async (name: string) =>
    (await fetchTagValues(name, range, '', signal, VALUES_MAX)).map(({ value }) => value)
  const fields = await sharedFields(series, 'traces', valuesOf)
  const conditions = fields.map(([name, value]) => `${name} = ${JSON.stringify(value)}`).join(' && ')
  return conditions && `{ ${conditions} }`
}
