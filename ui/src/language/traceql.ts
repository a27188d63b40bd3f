// Edits of TraceQL queries by clicks.

import { withoutJoins } from './joins'
import { escapedRegex, tokenize } from './tokens'

const KEYWORDS = new Set([
  'error',
  'ok',
  'unset',
  'server',
  'client',
  'producer',
  'consumer',
  'internal',
  'true',
  'false',
])
const KEYWORD_FIELDS = new Set(['status', 'kind'])

/** Value of a field in query syntax. Numbers and durations stand without quotes, except in texts of attributes. */
export function traceValue(field: string, value: string): string {
  if (KEYWORD_FIELDS.has(field) && KEYWORDS.has(value)) return value
  if (/^(true|false|-?\d+(\.\d+)?)$/.test(value)) return value
  if (field.toLowerCase().endsWith('duration')) return value
  return JSON.stringify(value)
}

/** The query with a condition in its first braces; a second click removes it. */
export function withCondition(text: string, condition: string): string {
  const source = text.trim() === '' ? '{ }' : text
  const tokens = tokenize(source)
  const open = tokens.find((token) => token.text === '{')
  const close = tokens.find((token) => token.text === '}')
  if (!open || !close) return source
  const inner = source.slice(open.to, close.from).trim()
  const parts = inner === '' ? [] : inner.split(/\s*&&\s*/)
  const rest = parts.filter((part) => part !== condition)
  // Alternatives need parentheses before something is added to them.
  const kept = rest.length === 1 && rest[0]?.includes('||') ? [`(${rest[0]})`] : rest
  const all = rest.length === parts.length ? [...kept, condition] : rest
  return `${source.slice(0, open.to)} ${all.join(' && ')}${all.length > 0 ? ' ' : ''}${source.slice(close.from)}`
}

/** The spans of a query whether they failed or not. */
export const withoutStatus = (text: string): string =>
  text
    .replace(/\s*&&\s*status\s*!?=\s*(error|ok|unset)\b/g, '')
    .replace(/\bstatus\s*!?=\s*(error|ok|unset)\s*(&&\s*|(?=\}))/g, '')

/** The braces and what stands between them: the spans of a query without its pipeline. */
export function spansetOf(text: string): string {
  const pipe = tokenize(text).find((token) => token.text === '|')
  return (pipe ? text.slice(0, pipe.from) : text).trim() || '{ }'
}

const NAME_FIELDS = ['resource.service.name', 'name']
const EXCEPTION_FIELDS = ['type', 'message', 'stacktrace'].map((part) => `event.exception.${part}`)

/** Query for spans that have each word (`&&`) or any word (`||`) in one of the fields. */
function wordsIn(text: string, fields: string[], operator: '&&' | '||'): string {
  const words = text.match(/"[^"]*"|\S+/g) ?? []
  const conditions = words.map((word) => {
    const escaped = escapedRegex(word.replace(/"/g, ''))
    // A stack trace has line breaks.
    const value = (field: string) => JSON.stringify(`(?i${NAME_FIELDS.includes(field) ? '' : 's'}).*${escaped}.*`)
    return `(${fields.map((field) => `${field} =~ ${value(field)}`).join(' || ')})`
  })
  return `{ ${conditions.join(` ${operator} `)} }`
}

/** Words find services and names of spans. */
export const wordsToTraceQuery = (text: string): string => wordsIn(text, NAME_FIELDS, '&&')

/** Words find exception events, too. */
export const wordsToSpanExceptionQuery = (text: string): string =>
  wordsIn(text, [...NAME_FIELDS, ...EXCEPTION_FIELDS], '&&')

/** Query for the spans that have one of the words in an exception event. */
export const spanExceptionProbe = (text: string): string => wordsIn(text, EXCEPTION_FIELDS, '||')

/** Selector of streams for the one service that all spans of a query belong to; empty if they may belong to several. */
export function serviceSelector(text: string): string {
  const tokens = tokenize(spansetOf(text))
  const texts = tokens.filter((token) => token.type !== 'query').map((token) => token.text)
  if (texts.filter((one) => one === '{').length > 1 || texts.some((one) => one === '||' || one === '!')) return ''
  const [, service] =
    /(?:resource|[\s{(&])\.service\.name\s*=\s*("(?:[^"\\]|\\.)*")/.exec(withoutJoins(spansetOf(text))) ?? []
  return service ? `{service_name=${service}}` : ''
}
