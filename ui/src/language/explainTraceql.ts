// Explains a TraceQL query in plain words, from its tokens. The conditions that storage can check are those of the server's planner.

import type { Step } from './explain'
import { tokenize, type Token } from './tokens'
import { TRACEQL_FUNCTIONS } from './words'

const MEANINGS = new Map(TRACEQL_FUNCTIONS)
/** Stages that compute no value. */
const STAGES = new Map([
  ['by', 'Groups the spans by these fields.'],
  ['select', 'Adds these fields to the result.'],
])
const OVER_TIME = /^(rate|\w+_over_time|compare)$/
const RELATIONS: Record<string, string> = {
  '>': 'Keeps spans on the right that are children of a span on the left.',
  '>>': 'Keeps spans on the right that are descendants of a span on the left.',
  '<': 'Keeps spans on the right that are the parent of a span on the left.',
  '<<': 'Keeps spans on the right that are ancestors of a span on the left.',
  '~': 'Keeps spans on the right that are siblings of a span on the left.',
  '&&': 'Keeps traces that have spans of both sides.',
  '||': 'Keeps traces that have spans of one of the sides.',
}

/** Splits tokens at operators that stand outside of brackets. */
function split(tokens: Token[], isSeparator: (token: Token) => boolean): Token[][] {
  const parts: Token[][] = [[]]
  let depth = 0
  for (const token of tokens) {
    if ('({'.includes(token.text)) depth += 1
    if (')}'.includes(token.text)) depth -= 1
    if (depth === 0 && isSeparator(token)) parts.push([])
    else parts.at(-1)?.push(token)
  }
  return parts
}

const textOf = (text: string, tokens: Token[]): string => text.slice(tokens[0]?.from ?? 0, tokens.at(-1)?.to ?? 0)

function conditionStep(part: string): Step {
  if (tokenize(part).some((token) => token.type === 'query'))
    return {
      part,
      does: 'Evaluates the query in the parentheses first, and looks for spans by the values of its result.',
    }
  if (/\|\|/.test(part)) return { part, does: 'Looks for spans that meet one of these conditions.' }
  if (/^\(?\s*resource\.[^=<>!~]+=~?/.test(part))
    return {
      part,
      does: 'The index selects the resources that meet this condition. Spans of other resources are not read.',
    }
  if (/^[^=<>!~]+=~?\s*[^=~]/.test(part))
    return { part, does: 'Storage checks this condition on the column of the attribute and reads only matching spans.' }
  return { part, does: 'Checks this condition on each remaining span.' }
}

function spansetSteps(text: string, tokens: Token[]): Step[] {
  const steps: Step[] = []
  let inner: Token[] | undefined
  for (const token of tokens) {
    if (token.text === '{') inner = []
    else if (token.text === '}') {
      const parts = split(inner ?? [], ({ text: operator }) => operator === '&&').filter((part) => part.length > 0)
      if (parts.length === 0) steps.push({ part: '{ }', does: 'Takes all spans.' })
      steps.push(...parts.map((part) => conditionStep(textOf(text, part))))
      inner = undefined
    } else if (inner) inner.push(token)
  }
  // Relations between spans need the complete trace, so they come after all conditions.
  let depth = 0
  const relations = tokens.filter((token) => {
    if (token.text === '{') depth += 1
    if (token.text === '}') depth -= 1
    return depth === 0 && RELATIONS[token.text] !== undefined
  })
  return [...steps, ...relations.map(({ text: part }) => ({ part, does: RELATIONS[part] ?? '' }))]
}

/** The steps of a query in the order of evaluation. */
export function traceqlSteps(text: string): Step[] {
  const [spans = [], ...stages] = split(tokenize(text), (token) => token.text === '|')
  const steps = spansetSteps(text, spans)
  const isMetric = stages.some(([first]) => OVER_TIME.test(first?.text ?? ''))
  const isRelated = steps.some(({ part }) => RELATIONS[part])
  if (!isMetric || isRelated)
    steps.push({
      part: 'traces',
      does: `Reads the complete traces of these spans, newest first, and evaluates the whole query on each${isMetric ? '' : ' until enough traces match'}.`,
    })
  for (const stage of stages) {
    const name = stage[0]?.text ?? ''
    const meaning = MEANINGS.get(name)?.replace(/:.*$/, '')
    const isCondition = /[^=!<>](=|!=|<|>|<=|>=)[^=]/.test(textOf(text, stage).replace(/\([^)]*\)/g, ''))
    const does = STAGES.get(name) ?? (isCondition ? `Filters traces by the ${meaning}.` : `Returns the ${meaning}.`)
    steps.push({ part: `| ${textOf(text, stage)}`, does: meaning ? does : 'Applies this stage to the spans.' })
  }
  return steps
}
