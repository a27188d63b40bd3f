// The statements of a service or a database by their total time, from the spans of clients or from the database's log.

import { fetchLines } from '../../api/loki'
import { DB_QUERY, DB_SYSTEM } from '../../api/semconv'
import { fetchSpanValues } from '../../api/tempo'
import { logsQuery, spansQuery } from '../../components/serviceLinks'
import { quoted } from '../../language/tokens'
import { href } from '../../state/route.svelte'
import type { TimeRange } from '../../state/time'
import { fullCount } from '../../state/units'
import { recent, RECENT_MINUTES } from './details'
import { callsQuery, type Requests } from './requests'
import { executionsRegex, LOGGED_FILTER, loggedStatement, wholeTextRegex, withoutValues } from './statementText'

/** The service that runs a statement, and the route at which its traces begin. The route is empty outside of requests. */
export interface Origin {
  service: string
  route: string
  totalS: number
}

export interface Statement {
  text: string
  /** Address of its traces or log lines. */
  url: string
  calls: number
  totalS: number
  maxS: number
  /** Those with the most time first. Logs name none. */
  origins: Origin[]
}

export interface Statements {
  /** Those with the most time first. */
  shown: Statement[]
  note: string
}

const SHOWN_MAX = 10
const LOGGED_LINES_MAX = 1000

const has = (name: string) => `span.${name} != nil`
const lacks = (name: string) => `span.${name} = nil`

/** The statements of these systems name a key, of which there may be millions. The name of the span is the command. */
const KEY_VALUE_STORES = '"redis|valkey|memcached"'
const IS_COMMAND = `(${DB_SYSTEM.map((name) => `span.${name} =~ ${KEY_VALUE_STORES}`).join(' || ')})`
const IS_NO_COMMAND = DB_SYSTEM.map((name) => `(${lacks(name)} || span.${name} !~ ${KEY_VALUE_STORES})`)
const LACKS_TEXT = [`(${DB_SYSTEM.map(has).join(' || ')})`, ...DB_QUERY.map(lacks)]

/** The fields with the text of a statement, each with the spans that it is read from. */
const FIELDS: [string, string][] = [
  ...DB_QUERY.map((name, at): [string, string] => [
    `span.${name}`,
    [has(name), ...DB_QUERY.slice(0, at).map(lacks), ...IS_NO_COMMAND].join(' && '),
  ]),
  ['name', `(${IS_COMMAND} || (${LACKS_TEXT.join(' && ')}))`],
]

/** Executions of a statement with the same text. */
type Variant = Omit<Statement, 'url'> & { field: string }

const byTotal = (a: { totalS: number }, b: { totalS: number }) => b.totalS - a.totalS

/** Adds up the variants that differ only in their values, and keeps those with the most time. */
function ranked(variants: Variant[]): { top: (Variant & { pattern: string; texts: Set<string> })[]; note: string } {
  const found = new Map<string, ReturnType<typeof ranked>['top'][number]>()
  for (const one of variants) {
    const pattern = withoutValues(one.text)
    const sum = found.get(`${one.field} ${pattern}`) ?? {
      ...one,
      pattern,
      texts: new Set(),
      calls: 0,
      totalS: 0,
      origins: [],
    }
    sum.origins = summed([...sum.origins, ...one.origins])
    sum.calls += one.calls
    sum.totalS += one.totalS
    sum.maxS = Math.max(sum.maxS, one.maxS)
    if (sum.texts.add(one.text).size > 1) sum.text = pattern
    found.set(`${one.field} ${pattern}`, sum)
  }
  return {
    top: [...found.values()].sort(byTotal).slice(0, SHOWN_MAX),
    note:
      found.size > SHOWN_MAX ? `The ${SHOWN_MAX} of ${found.size} statements with the most total time are shown.` : '',
  }
}

async function fetchVariants(spans: string, field: string, range: TimeRange, signal: AbortSignal): Promise<Variant[]> {
  const ask = (aggregate: string, more = '') =>
    fetchSpanValues(`${spans} | ${aggregate} by (${field}${more})`, range, { signal })
  const counts = (await ask('count_over_time()')).filter(({ value }) => value > 0)
  if (counts.length === 0) return []
  const byText = async (aggregate: string) =>
    new Map((await ask(aggregate)).map(({ labels, value }) => [labels[field], value]))
  const [sums, maxima, byOrigin] = await Promise.all([
    byText('sum_over_time(duration)'),
    byText('max_over_time(duration)'),
    ask('sum_over_time(duration)', `, resource.service.name, rootName${field === 'name' ? '' : ', name'}`),
  ])
  const originsOf = (text: string) =>
    byOrigin
      .filter(({ labels }) => labels[field] === text)
      .map(({ labels: { 'resource.service.name': service = '', rootName = '', name }, value }) => ({
        service,
        // A call outside of any request is the root of its own trace.
        route: rootName === name ? '' : rootName,
        totalS: value,
      }))
  return counts.map(({ labels: { [field]: text = '' }, value }) => ({
    field,
    text,
    calls: value,
    totalS: sums.get(text) ?? 0,
    maxS: maxima.get(text) ?? 0,
    origins: originsOf(text),
  }))
}

function summed(all: Origin[]): Origin[] {
  const origins = new Map<string, Origin>()
  for (const one of all) {
    const key = JSON.stringify([one.service, one.route])
    origins.set(key, { ...one, totalS: (origins.get(key)?.totalS ?? 0) + one.totalS })
  }
  return [...origins.values()].sort(byTotal)
}

/** The statements in the spans of a service, or in those of all callers of a database. */
export async function fetchStatements(
  { scope, family, callSelector }: Requests,
  signal: AbortSignal,
): Promise<Statements> {
  const range = family ? recent(scope.range) : scope.range
  const spans = (condition: string) =>
    callSelector ? callsQuery(callSelector, condition) : spansQuery(scope.service, condition)
  const variants = await Promise.all(
    FIELDS.map(([field, condition]) => fetchVariants(spans(condition), field, range, signal)),
  )
  const { top, note } = ranked(variants.flat())
  const shown = top.map(({ field, texts, pattern, ...figures }) => {
    const q = spans(
      texts.size > 1
        ? `${field} =~ ${JSON.stringify(wholeTextRegex(pattern))}`
        : `${field} = ${JSON.stringify(figures.text)}`,
    )
    return { ...figures, url: href('traces', { q }) }
  })
  const cut = family ? `Only the last ${RECENT_MINUTES} minutes of the range were read. ` : ''
  return { shown, note: cut + note }
}

/** The statements that the database `service` has logged with their duration. */
export async function fetchLoggedStatements(
  service: string,
  range: TimeRange,
  signal: AbortSignal,
): Promise<Statements> {
  const query = `${logsQuery(service)} |~ ${quoted(LOGGED_FILTER)}`
  const { lines } = await fetchLines(query, range, { limit: LOGGED_LINES_MAX, signal })
  const logged = lines.flatMap(({ text }) => loggedStatement(text) ?? [])
  const { top, note } = ranked(
    logged.map(({ text, seconds }) => ({ field: '', text, calls: 1, totalS: seconds, maxS: seconds, origins: [] })),
  )
  const cut =
    lines.length < LOGGED_LINES_MAX ? '' : `Only the newest ${fullCount(LOGGED_LINES_MAX)} entries were read. `
  const url = (pattern: string) => href('logs', { q: `${query} |~ ${quoted(executionsRegex(pattern))}` })
  return { shown: top.map((one) => ({ ...one, url: url(one.pattern) })), note: cut + note }
}
