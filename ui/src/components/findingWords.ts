// Texts of links that say what the query of a fact shows. They are read from the forms of queries that the diagnosis writes.

import type { FindingEvidence } from '../api/findings'

type EvidenceQuery = NonNullable<FindingEvidence['query']>

const STRING = /"(?:[^"\\]|\\.)*"/g

/** What a query of metrics measures, by a part of a metric's name. The first match applies. */
const MEASURES: [RegExp, string][] = [
  [/oom|terminated_reason/, 'OOM kills'],
  [/restart|start_time/, 'restarts'],
  [/throttled/, 'CPU throttling'],
  [/memory.*\/.*limit/, 'memory against its limit'],
  [/memory/, 'memory usage'],
  [/cpu/, 'CPU usage'],
  [/filesystem|volume|disk/, 'disk usage'],
]

/** The query without the content of its strings, which is users' text and may look like syntax. */
const syntaxOf = (query: string): string => query.replace(STRING, '""')

/** The first string that follows `before`, without its quotes and escapes. */
function stringAfter(before: RegExp, query: string): string {
  const found = [...query.matchAll(STRING)].find(({ index }) => before.test(query.slice(0, index)))
  return found?.[0].slice(1, -1).replace(/\\(["\\])/g, '$1') ?? ''
}

/** Whether a TraceQL query selects failed or slow spans; empty for neither. */
function symptomOf(traceql: string): 'failed' | 'slow' | '' {
  const syntax = syntaxOf(traceql)
  return syntax.includes('status = error') ? 'failed' : syntax.includes('duration >') ? 'slow' : ''
}

const capitalised = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1)

function spansText(query: string): string {
  const service = stringAfter(/service\.name = $/, query)
  const operation = stringAfter(/&& name = $/, query)
  const isCall = /kind = client|\} > \{/.test(syntaxOf(query))
  const [noun, subject] = isCall ? ['calls', `from ${service}`] : ['traces', `of ${operation || service}`]
  return capitalised([symptomOf(query), noun, service && subject].filter(Boolean).join(' '))
}

function linesText(query: string): string {
  const exception = stringAfter(/exception_type=$/, query)
  if (exception) return `Logs with ${exception}`
  if (/^avg_over_time/.test(query)) return 'Chart of durations'
  if (/[45](\\d\\d|\.\.|\[0-9\])/.test(query)) return 'Logs of the failed requests'
  if (/\|[=~]/.test(syntaxOf(query))) return 'Logs with this message'
  const noun = stringAfter(/detected_level=~?$/, query).includes('error') ? 'Error logs' : 'Logs'
  const service = stringAfter(/service_name=$/, query)
  return service ? `${noun} of ${service}` : noun
}

function samplesText(query: string): string {
  const syntax = syntaxOf(query)
  const measure = MEASURES.find(([pattern]) => pattern.test(syntax))?.[1] ?? /([\w:]+)[{[]/.exec(syntax)?.[1]
  return `Chart of ${measure ?? 'this metric'}`
}

/** `Failed traces of payment`, `Logs with PoolTimeout`, `Chart of restarts`. */
export const queryText = ({ language, text }: EvidenceQuery): string =>
  ({ traceql: spansText, logql: linesText, promql: samplesText })[language](text)

/** What the example trace of a fact is, such as `a failed trace`. */
export function exampleText(query: EvidenceQuery | null): string {
  if (query?.language === 'logql') return 'a trace with this log line'
  const symptom = query?.language === 'traceql' && symptomOf(query.text)
  return symptom ? `a ${symptom} trace` : 'an example trace'
}
