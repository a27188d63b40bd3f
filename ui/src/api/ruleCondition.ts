// The parts of a rule's expression. The server's parsers split and write it.

import type { Language } from '../language/joins'
import { withRange } from '../language/promql'
import { RULE_WINDOW_S, withFixedWindow } from '../language/windows'
import type { Comparison, Condition } from './alerts'
import { getJson } from './client'

export interface RuleParts extends Condition {
  expr: string
  /** The query that the builder shows. */
  source: { text: string; language: Language }
  /** Whether the sentence of the rule is true without data, as "fewer than 1 line" is. */
  firesByItself: boolean
  /** The expression whose absence means missing data, if it is not the compared one. */
  inputs: string | null
  testsAbsence: boolean
  isGrouped: boolean
  /** False if the rule fires as long as there is any value. */
  isFiltered: boolean
  pendingPeriod: string
}

export interface RuleText {
  query: string
  /** Decides for a text that is valid in two languages. */
  language: Language | undefined
  /** Whether the query comes from a page or the builder, so that a search must be counted. */
  isFromPage?: boolean
}

/** Without `firesWithoutData`, a rule with a new comparison fires without data if its sentence is true then. */
export function splitRule(
  { query, language, isFromPage = false }: RuleText,
  comparison?: Comparison,
  firesWithoutData?: boolean,
): Promise<RuleParts> {
  const body = new URLSearchParams({
    // The windows of PromQL depend on the samples, and are fixed when the rule is saved.
    query: isFromPage && language !== 'promql' ? withFixedWindow(query) : withRange(query, RULE_WINDOW_S),
    language: language ?? '',
    from_page: String(isFromPage),
    operator: comparison?.operator ?? '',
    threshold: String(comparison?.threshold ?? ''),
    fires_without_data: String(firesWithoutData ?? ''),
  }).toString()
  const headers = { 'Content-Type': 'application/x-www-form-urlencoded' }
  return getJson('trefoil/api/v1/rule_condition', {}, { method: 'POST', headers, body, urgent: true })
}
