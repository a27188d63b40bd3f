// Arithmetic over several queries of the builder, such as `A / B`. It becomes one ordinary query, which works in panels and rules.

import { joinedParsers } from '../logql'
import { inside, splitAt, textOf, type Syntax, type SyntaxNode } from '../syntax'
import { tokenize } from '../tokens'
import { canGroup, filterKey, hasWindow, SERVICE, type Filter, type QueryModel } from './model'
import { readQuery, writeQuery } from './text'

export interface Formula {
  /** The queries that the letters stand for. */
  operands: QueryModel[]
  arithmetic: string
}

export const LETTERS = [...'ABCDEF']

const OPERATORS = new Set('+-*/')
const COUNTS = new Set(['count', 'rate', 'seriesRate', 'observationRate'])

export const givesSeries = ({ language, aggregation, metric }: QueryModel): boolean =>
  language === 'promql' ? metric !== '' : aggregation !== 'none' && aggregation !== 'table'

const wordsOf = (text: string): string[] => tokenize(text).map((token) => token.text)
const spaced = (words: string[]): string => words.map((word) => (OPERATORS.has(word) ? ` ${word} ` : word)).join('')

/** Says why the arithmetic cannot be used; empty if it can. */
export function formulaProblem({ operands, arithmetic }: Formula): string {
  const [letters, words] = [LETTERS.slice(0, operands.length), wordsOf(arithmetic)]
  const fix = `Combine ${letters.join(', ')} and numbers with + - * / and parentheses.`
  let [depth, needsValue] = [0, true]
  for (const word of words) {
    if (word === (needsValue ? '(' : ')') && (needsValue || depth > 0)) depth += needsValue ? 1 : -1
    else if (needsValue ? letters.includes(word) || Number.isFinite(Number(word)) : OPERATORS.has(word))
      needsValue = !needsValue
    else return `“${word}” is not expected here. ${fix}`
  }
  const isComplete = depth === 0 && !needsValue && words.some((word) => letters.includes(word))
  return isComplete ? '' : `The formula is incomplete. ${fix}`
}

export function writeFormula({ operands, arithmetic }: Formula, texts = operands.map(writeQuery)): string {
  const words = wordsOf(arithmetic)
  const queries = words.map((word) => texts[LETTERS.indexOf(word)])
  return spaced(
    words.map((word, at) => {
      const [own, model] = [queries[at], operands[LETTERS.indexOf(word)]]
      if (!model) return word
      // A count without events has no series, which would remove the whole result. TraceQL has no `or` to make it zero.
      const isCount = model.language !== 'traceql' && COUNTS.has(model.aggregation)
      const others = isCount && words[at - 1] !== '/' ? queries.filter((other) => other && other !== own) : []
      return `(${[own, ...new Set(others.map((other) => `${other} * 0`))].join(' or ')})`
    }),
  )
}

/** Undefined unless `writeFormula` gives the same query again. */
export function readFormula(syntax: Syntax): Formula | undefined {
  const operands = new Map<string, QueryModel>()
  function wordsIn(node: SyntaxNode): string[] {
    if (node.kind !== 'parentheses') return [node.kind === 'token' ? node.text : '?']
    const [first = []] = splitAt(inside(node), 'or')
    const [text, model] = [textOf(syntax, first), readQuery(syntax, first)]
    if (!model || !givesSeries(model)) return node.children.flatMap(wordsIn)
    return [LETTERS[[...operands.set(text, model).keys()].indexOf(text)] ?? '?']
  }
  const formula = { arithmetic: spaced(syntax.children.flatMap(wordsIn)), operands: [...operands.values()] }
  const isSame = !formulaProblem(formula) && writeFormula(formula, [...operands.keys()]) === syntax.text.trim()
  return isSame ? formula : undefined
}

/** Fields that tell how an event ended, such as `detected_level`, `span.http.status_code` or `grpc_code`. */
const OUTCOME = /(^|[._:])(level|severity(_text)?|status|status_?code|code|error|outcome|result|success)"?$/i

/** The share that the filters on level or status keep, or else the last filter. Both sides are usually about the same service. */
export function ratioOf(model: QueryModel): Formula {
  const part: QueryModel = givesSeries(model) ? model : { ...model, aggregation: 'count' }
  const outcomes = part.filters.filter(({ name }) => OUTCOME.test(name))
  const own = outcomes.length > 0 ? outcomes : [part.filters.findLast(({ name }) => !SERVICE.test(name))]
  const whole = { ...part, filters: part.filters.filter((filter) => !own.includes(filter)) }
  return { operands: [part, whole], arithmetic: 'A / B' }
}

/** The filters of A that B lacks, if the formula is the share of A among B. */
export function shareFilters({ operands: [part, whole], arithmetic }: Formula): Filter[] | undefined {
  if (!part || !whole || arithmetic !== 'A / B') return undefined
  const isAlike = (['metric', 'aggregation', 'measured'] as const).every((key) => part[key] === whole[key])
  const lacks = ({ filters }: QueryModel, filter: Filter) =>
    !filters.some((one) => filterKey(one) === filterKey(filter))
  if (!isAlike || whole.filters.some((filter) => lacks(part, filter))) return undefined
  return part.filters.filter((filter) => lacks(whole, filter))
}

/** The share that `own`, some filters of A, keep among the events that pass its other filters. */
export function withShare(formula: Formula, own: Filter[]): Formula {
  const [part, whole] = formula.operands
  if (!part || !whole) return formula
  const filters = part.filters.filter((filter) => !own.includes(filter))
  return { ...formula, operands: formula.operands.with(1, { ...whole, parser: part.parser, filters }) }
}

const isOnVariable = ({ origin, values }: Filter) => origin === 'label' && values.some((value) => /^"?\$/.test(value))
const variableFilters = (model?: QueryModel) => JSON.stringify(model?.filters.filter(isOnVariable))

/**
 * The formula with one query changed. The others take its groups, by which series are matched. They follow the window of A and its
 * filters on variables, unless they have their own.
 */
export function withOperand(formula: Formula, at: number, changed: QueryModel): Formula {
  const before = formula.operands[at]
  const followed = (model: QueryModel) => {
    const window = at === 0 && hasWindow(changed) && model.window === before?.window ? changed.window : model.window
    const regroups = model.groupBy.join() !== changed.groupBy.join() && [model, changed].every(canGroup)
    const groups = regroups && { groupBy: changed.groupBy, parser: joinedParsers(model.parser, changed.parser) }
    const own = variableFilters(model)
    const refilters = at === 0 && own === variableFilters(before) && own !== variableFilters(changed)
    const filters = refilters
      ? [...changed.filters.filter(isOnVariable), ...model.filters.filter((filter) => !isOnVariable(filter))]
      : model.filters
    return { ...model, window, filters, ...groups }
  }
  return { ...formula, operands: formula.operands.map(followed).with(at, changed) }
}

/** Says which series the formula loses; empty if it loses none. */
export function matchingNote({ operands: models }: Formula): string {
  if (new Set(models.map((model) => canGroup(model) && model.groupBy.join())).size > 1)
    return 'Only series with equal labels are combined. Aggregate all queries by the same groups.'
  const isGrouped = models.some(({ groupBy }) => groupBy.length > 0)
  return models[0]?.language === 'traceql' && isGrouped
    ? 'A group is left out if one of the queries has no spans for it.'
    : ''
}
