// Completion for the three languages: what can stand at the cursor, from the server's data of the present range.

import { fetchFields, fetchLabelNames, fetchLabelValues } from '../api/loki'
import { fetchMetadata, fetchMetricLabels, fetchMetricLabelValues } from '../api/prometheus'
import { fetchTags, fetchTagValues } from '../api/tempoTags'
import { route } from '../state/route.svelte'
import { openJoin, withoutJoins, type Language } from './joins'
import { PARSE, PARSERS } from './logql'
import { tokenize } from './tokens'
import {
  AGGREGATIONS,
  JOINED_QUERIES,
  LOGQL_FUNCTIONS,
  LOGQL_STAGES,
  PROMQL_FUNCTIONS,
  TRACEQL_FIELDS,
  TRACEQL_FUNCTIONS,
  type Word,
} from './words'

export type { Language }

export interface Option {
  label: string
  detail?: string
  /** Text that is inserted instead of the label. */
  apply?: string
  type: 'label' | 'value' | 'function' | 'stage' | 'metric'
}

export interface Completion {
  from: number
  options: Option[]
}

const KEPT_MS = 60_000
const cache = new Map<string, { untilMs: number; answer: Promise<unknown> }>()

/** Asks once a minute for names and values, which hardly change. */
function remembered<T>(key: string, load: () => Promise<T>): Promise<T> {
  const full = `${route.tenant} ${route.from} ${route.to} ${key}`
  const known = cache.get(full)
  if (known && known.untilMs > Date.now()) return known.answer as Promise<T>
  const answer = load()
  answer.catch(() => cache.delete(full))
  cache.set(full, { untilMs: Date.now() + KEPT_MS, answer })
  return answer
}

const words = (list: Word[], type: Option['type'], end = ''): Option[] =>
  list.map(([label, detail]) => ({ label, detail, type, ...(end && { apply: label + end }) }))

const named = (names: string[], type: Option['type'], end = ''): Option[] =>
  names.map((label) => ({ label, type, ...(end && { apply: label + end }) }))

/** Selector before the cursor without the matcher that is being written. */
function otherMatchers(before: string, after: string): string {
  const open = before.lastIndexOf('{')
  const done = before
    .slice(open + 1)
    .split(',')
    .slice(0, -1)
  const rest = /^[^,}]*,([^}]*)/.exec(after)?.[1] ?? ''
  const matchers = [...done, ...rest.split(',')].map((text) => text.trim()).filter((text) => /["`]$/.test(text))
  return matchers.length > 0 ? `{${matchers.join(', ')}}` : ''
}

const VALUE = /([\w.:]+|"[^"]+")\s*(?:=~|!=|=|!~)\s*"((?:[^"\\]|\\.)*)$/
const isInBraces = (before: string) => before.lastIndexOf('{') > before.lastIndexOf('}')

async function completeLogql(before: string, after: string): Promise<Completion | undefined> {
  const word = /[\w.]*$/.exec(before)?.[0] ?? ''
  const from = before.length - word.length
  const range = route.range
  if (isInBraces(before)) {
    const selector = otherMatchers(before, after)
    const value = VALUE.exec(before)
    if (value) {
      const name = value[1] ?? ''
      const values = await remembered(`values ${name} ${selector}`, () => fetchLabelValues(name, range, selector))
      return { from: before.length - (value[2]?.length ?? 0), options: named(values, 'value') }
    }
    if (/"[^"]*$/.test(before.slice(before.lastIndexOf('{')).replace(/"[^"]*"/g, ''))) return undefined
    const names = await remembered(`labels ${selector}`, () => fetchLabelNames(range, selector))
    return { from, options: named(names, 'label', '="') }
  }
  if (/\|\s*[\w.]*$/.test(before)) {
    const [open, close] = ['{', '}'].map((brace) => tokenize(before).find(({ text }) => text === brace))
    const selector = open && close ? before.slice(open.from, close.to) : ''
    const fields = await remembered(`fields ${selector}`, () => fetchFields(selector, range)).catch(() => [])
    const tokens = tokenize(before.slice(0, from))
    const hasParser = tokens.some(({ text }, at) => tokens[at - 1]?.text === '|' && PARSERS.includes(text))
    const names = fields.map(({ label, type, parsers }): Option => {
      const apply = parsers?.length && !hasParser ? `${PARSE} | ${label}` : label
      return { label, detail: type, type: 'label', apply }
    })
    return { from, options: [...words(LOGQL_STAGES, 'stage'), ...names] }
  }
  if (/["`][^"`]*$/.test(before.replace(/"[^"]*"|`[^`]*`/g, '')) || /\w\s+\w*$/.test(before)) return undefined
  if (before.includes('{') && !/[(,]\s*\w*$/.test(before)) return undefined
  return { from, options: [...words(LOGQL_FUNCTIONS, 'function', '('), ...words(AGGREGATIONS, 'function', '(')] }
}

async function completePromql(before: string, after: string): Promise<Completion | undefined> {
  const word = /[\w:.]*$/.exec(before)?.[0] ?? ''
  const from = before.length - word.length
  const range = route.range
  const metric = /([a-zA-Z_:][\w:]*)\{[^}]*$/.exec(before)?.[1]
  const grouping = /\b(?:by|without|on|ignoring)\s*\([^)]*$/.test(before)
  if (grouping || isInBraces(before)) {
    const match = metric ?? /([a-zA-Z_:][\w:]*)\s*[{[]/.exec(after)?.[1]
    const value = grouping ? null : VALUE.exec(before)
    if (value) {
      const name = value[1] ?? ''
      const values = await remembered(`metric values ${name} ${match}`, () =>
        fetchMetricLabelValues(name, range, match),
      )
      return { from: before.length - (value[2]?.length ?? 0), options: named(values, 'value') }
    }
    const names = await remembered(`metric labels ${match}`, () => fetchMetricLabels(range, match))
    return {
      from,
      options: named(
        names.filter((name) => name !== '__name__'),
        'label',
        grouping ? '' : '="',
      ),
    }
  }
  if (/["'][^"']*$/.test(before.replace(/"[^"]*"/g, '')) || /\[[^\]]*$/.test(before)) return undefined
  const [names, metadata] = await Promise.all([
    remembered('metrics', () => fetchMetricLabelValues('__name__', range)),
    remembered('metadata', () => fetchMetadata()).catch(() => ({})),
  ])
  const metrics = names.map((label): Option => {
    const known = (metadata as Record<string, { type: string; help: string }[]>)[label]?.[0]
    return { label, type: 'metric', ...(known && { detail: `${known.type}: ${known.help}` }) }
  })
  const functions = [...words(PROMQL_FUNCTIONS, 'function', '('), ...words(AGGREGATIONS, 'function', '(')]
  return { from, options: [...metrics, ...functions] }
}

async function completeTraceql(before: string): Promise<Completion | undefined> {
  const word = /[\w.:]*$/.exec(before)?.[0] ?? ''
  const from = before.length - word.length
  const range = route.range
  if (!isInBraces(before) && !/\(\s*[\w.:]*$/.test(before)) {
    return /\|\s*\w*$/.test(before) ? { from, options: words(TRACEQL_FUNCTIONS, 'function', '(') } : undefined
  }
  const value = /([\w.:]+)\s*(?:=~|!=|=|!~)\s*"?([^"\s]*)$/.exec(before)
  if (value) {
    const tag = value[1] ?? ''
    const values = await remembered(`tag values ${tag}`, () => fetchTagValues(tag, range))
    const isOpen = /"[^"\s]*$/.test(before)
    const options = values.map(({ type, value: label }): Option => {
      const apply = type === 'string' && !isOpen ? JSON.stringify(label) : label
      return { label, type: 'value', apply }
    })
    return { from: before.length - (value[2]?.length ?? 0), options }
  }
  const scopes = await remembered('tags', () => fetchTags(range))
  const tags = scopes.flatMap(({ name, tags: names }) =>
    name === 'intrinsic' ? [] : names.map((tag) => `${name}.${tag}`),
  )
  const own = words(TRACEQL_FIELDS, 'label').filter((option) => !tags.includes(option.label))
  return { from, options: [...own, ...named(tags, 'label')] }
}

export async function complete(language: Language, text: string, after: string): Promise<Completion | undefined> {
  const join = openJoin(text)
  if (join) {
    const inner = await complete(join.language, text.slice(join.from), after)
    return inner && { ...inner, from: join.from + inner.from }
  }
  const before = withoutJoins(text)
  const word = /\s(?:in|of)\s+(\w*)$/.exec(before.replace(/"[^"]*"?|`[^`]*`?/g, '""'))?.[1]
  if (word !== undefined && language !== 'promql')
    return { from: before.length - word.length, options: words(JOINED_QUERIES, 'function', '(') }
  if (language === 'logql') return completeLogql(before, after)
  return language === 'promql' ? completePromql(before, after) : completeTraceql(before)
}
