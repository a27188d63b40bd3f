// Edits of TraceQL queries by clicks.

import { closingAt, escapedRegex, splitAt, tokenize } from './tokens'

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
  // Alternatives need parentheses before something is added to them.
  const parts = splitAt(inner, '||').length > 1 ? [`(${inner})`] : splitAt(inner, '&&')
  const rest = parts.filter((part) => part !== condition && part !== `(${condition})`)
  const all = rest.length === parts.length ? [...rest, condition] : rest
  return `${source.slice(0, open.to)} ${all.join(' && ')}${all.length > 0 ? ' ' : ''}${source.slice(close.from)}`
}

/** The spans of a query whether they failed or not. */
export function withoutStatus(text: string): string {
  const tokens = tokenize(text)
  return tokens.reduceRight((rest, open, at) => {
    if (open.text !== '{') return rest
    const end = tokens[closingAt(tokens, at)]?.from ?? text.length
    const parts = splitAt(text.slice(open.to, end), '&&')
    const kept = parts.filter((part) => tokenize(part).length !== 3 || tokenize(part)[0]?.text !== 'status')
    if (kept.length === parts.length) return rest
    return [rest.slice(0, open.to), kept.join(' && '), rest.slice(end)].filter(Boolean).join(' ')
  }, text)
}

/** The spans of a query without its pipeline. Of arithmetic over several queries, they are those of the first. */
export function spansetOf(text: string): string {
  const tokens = tokenize(text)
  const pipe = tokens.findIndex((token) => token.text === '|')
  const open = tokens.findLast((token, at) => at < pipe && token.text === '(' && closingAt(tokens, at) > pipe)
  return text.slice(open?.to, tokens[pipe]?.from).trim() || '{ }'
}

/** Whether the text is a TraceQL metrics query, such as `{ status = error } | rate()`. */
export const isSpanMetric = (text: string): boolean =>
  tokenize(text).some(
    ({ text: name }, at, all) =>
      all[at - 1]?.text === '|' && (name === 'rate' || name.endsWith('_over_time')) && all[at + 1]?.text === '(',
  )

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
  const isService = (name = '') => name === 'resource.service.name' || name === '.service.name'
  const service = texts.find((one, at) => isService(texts[at - 2]) && texts[at - 1] === '=' && one.startsWith('"'))
  return service ? `{service_name=${service}}` : ''
}
