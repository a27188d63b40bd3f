// Explains a TraceQL query in plain words. The conditions that storage can check are those of the server's planner.

import type { Step } from './explain'
import { descendants, findAll, textOf, type Syntax, type SyntaxNode } from './syntax'
import { conditionsOf } from './traceql'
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

function conditionStep(part: string, children: SyntaxNode[]): Step {
  const nodes = descendants({ children })
  const at = nodes.findIndex(({ kind }) => kind === 'field')
  const isEquality = nodes[0]?.text !== '!' && ['=', '=~'].includes(nodes[at + 1]?.text ?? '')
  if (nodes.some(({ kind }) => kind === 'join'))
    return {
      part,
      does: 'Evaluates the query in the parentheses first, and looks for spans by the values of its result.',
    }
  if (nodes.some(({ text }) => text === '||'))
    return { part, does: 'Looks for spans that meet one of these conditions.' }
  if (isEquality && nodes[at]?.text.startsWith('resource.'))
    return {
      part,
      does: 'The index selects the resources that meet this condition. Spans of other resources are not read.',
    }
  if (isEquality)
    return { part, does: 'Storage checks this condition on the column of the attribute and reads only matching spans.' }
  return { part, does: 'Checks this condition on each remaining span.' }
}

function spansetSteps(syntax: Syntax): Step[] {
  const steps = findAll(syntax, 'selector').flatMap((selector) => {
    const own = conditionsOf(selector).map((one) => conditionStep(textOf(syntax, one), one))
    return own.length > 0 ? own : [{ part: '{ }', does: 'Takes all spans.' }]
  })
  // Relations between spans need the complete trace, so they come after all conditions.
  const outside = (node: SyntaxNode): SyntaxNode[] =>
    node.kind === 'parentheses' ? node.children.flatMap(outside) : [node]
  const relations = syntax.children.flatMap(outside).filter(({ text }) => RELATIONS[text])
  return [...steps, ...relations.map(({ text: part }) => ({ part, does: RELATIONS[part] ?? '' }))]
}

/** The steps of a query in the order of evaluation. */
export function traceqlSteps(syntax: Syntax): Step[] {
  const stages = findAll(syntax, 'stage').map(({ children }) => children.slice(1))
  const steps = spansetSteps(syntax)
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
    const isCondition = stage.some(({ text }) => ['=', '!=', '<', '>', '<=', '>='].includes(text))
    const does = STAGES.get(name) ?? (isCondition ? `Filters traces by the ${meaning}.` : `Returns the ${meaning}.`)
    steps.push({ part: `| ${textOf(syntax, stage)}`, does: meaning ? does : 'Applies this stage to the spans.' })
  }
  return steps
}
