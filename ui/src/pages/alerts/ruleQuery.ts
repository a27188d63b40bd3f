// Between the expression of a rule and the query that the builder shows.

import { alertQuery, withFixedWindow } from '../../language/alertQuery'
import { canGroup, hasWindow } from '../../language/builder/model'
import { readQuery } from '../../language/builder/text'
import type { Language } from '../../language/joins'
import { firesByItself, guardedValues, tokensAt, writeRule, type Comparison, type ValueKind } from './missingData'
import { conditionOf, isOverLogs, withThreshold } from './rule'

const OVER_SPANS = /^(?:sum_over_time\()?traceql\(([^]*?)\)(?:\[5m:1m\]\))?$/
const COUNTS = new Set(['count', 'rate', 'seriesRate', 'observationRate'])

/** The values that a rule compares with its threshold, for a query of the builder. */
export function ruleValues(text: string, language: Language): string {
  // The window of a rate stays automatic until the rule is saved.
  if (language === 'promql') return text
  return language === 'traceql' ? alertQuery(text, language) : withFixedWindow(text)
}

/** The query without what `ruleValues` puts around it. If that could not be put back, the builder gets the whole and cannot read it. */
function sourceOf(values: string, prefersPromql: boolean): { text: string; language: Language } {
  const spans = OVER_SPANS.exec(values)?.[1]
  if (spans) return { text: ruleValues(spans, 'traceql') === values ? spans : values, language: 'traceql' }
  return { text: values, language: isOverLogs(values, prefersPromql) ? 'logql' : 'promql' }
}

export interface RuleKind extends ValueKind {
  /** What the values count in five minutes. */
  counts: 'log lines' | 'spans' | undefined
  /** A pending period in which a single event does not leave the window. */
  pending: string
}

/** Whether the values are the count that `alertQuery` makes of a search, which may have stages that the builder lacks. */
function isCountedSearch(values: string, text: string, language: Language): boolean {
  if (language === 'traceql') return text !== values && values.startsWith('sum_over_time')
  const [outer, inner] = [0, 1].map((depth) => tokensAt(values, depth).map((token) => token.text))
  const isSum = ['sum', 'sum by'].includes(outer?.join(' ') ?? '')
  const isOneCall = inner?.findIndex((word) => !/^(\w+|,)$/.test(word)) === -1 && inner.at(-1) === 'count_over_time'
  return language === 'logql' && isSum && isOneCall && values.endsWith('[5m]))')
}

/** Undefined if the form does not know what the values are, and so leaves missing data to their author. */
export function kindOf(values: string, prefersPromql: boolean): RuleKind | undefined {
  const { text, language } = sourceOf(values, prefersPromql)
  if (isCountedSearch(values, text, language)) {
    const isGrouped = tokensAt(text, 0).some((token) => token.text === 'by')
    return { isCount: true, isGrouped, counts: language === 'logql' ? 'log lines' : 'spans', pending: '' }
  }
  const model = values === '' ? undefined : readQuery(text, language)
  if (!model) return undefined
  return {
    isCount: COUNTS.has(model.aggregation),
    isGrouped: !canGroup(model) || model.groupBy.length > 0,
    counts: undefined,
    pending: language !== 'promql' ? '' : hasWindow(model) ? '1m' : '5m',
  }
}

export interface RuleForm {
  values: string
  kind: RuleKind | undefined
  comparison: Comparison | undefined
  firesWithoutData: boolean
}

/** What the form shows of an expression. */
export function readRule(expression: string, prefersPromql: boolean): RuleForm {
  const { query, operator, threshold } = conditionOf(expression)
  const guarded = guardedValues(query.trim(), (values) => kindOf(values, prefersPromql))
  const values = guarded ?? query.trim()
  const comparison = threshold === undefined ? undefined : { operator, threshold }
  return { values, kind: kindOf(values, prefersPromql), comparison, firesWithoutData: guarded !== undefined }
}

/** The user's choice for missing data, if it is not the one that the comparison implies. */
export function ownChoice({ kind, comparison, firesWithoutData }: RuleForm): boolean | undefined {
  return kind && comparison && firesWithoutData !== firesByItself(kind, comparison) ? firesWithoutData : undefined
}

/** The expression with another comparison. Without a choice, it fires without data if its sentence is true then. */
export function compared(expression: string, prefersPromql: boolean, comparison: Comparison, choice?: boolean): string {
  const { values, kind } = readRule(expression, prefersPromql)
  if (!kind) return withThreshold(expression, comparison.operator, comparison.threshold)
  return writeRule(values, kind, comparison, choice ?? firesByItself(kind, comparison))
}

/** The query of the builder within an expression. */
export const builderQuery = (expression: string, prefersPromql: boolean): { text: string; language: Language } =>
  sourceOf(readRule(expression, prefersPromql).values, prefersPromql)

/** `Number of error logs` becomes `NumberOfErrorLogs`. */
export const ruleName = (title: string): string =>
  (title.match(/[a-z\d]+/gi) ?? [])
    .map((word) => word.charAt(0).toUpperCase() + word.slice(1))
    .join('')
    .replace(/^\d+/, '')
