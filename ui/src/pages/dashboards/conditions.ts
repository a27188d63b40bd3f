// Rules of schema v2 that show or hide a panel, a row or a tab.

import { parseDuration, type TimeRange } from '../../state/time'
import type { Condition, ConditionGroup } from './model'
import { ALL, chosenValues, type Values } from './variables'

export interface Facts {
  values: Values
  range: TimeRange
  /** Undefined for a row or a tab, and until a panel has its answer. */
  hasData?: boolean | undefined
}

function meetsVariable({ variable = '', operator = '', value }: Condition, values: Values): boolean | undefined {
  const state = values.get(variable)
  // A query that has failed must not hide anything.
  if (!state || state.error) return undefined
  const own = chosenValues(state)
  const all = [...(own.length > 0 || state.variable.multi ? own : ['']), ...(state.chosen[0] === ALL ? ['All'] : [])]
  const wanted = String(value ?? '')
  try {
    const isHit = /matches/i.test(operator) ? all.some((one) => new RegExp(wanted).test(one)) : all.includes(wanted)
    return isHit !== operator.startsWith('not')
  } catch {
    return undefined
  }
}

/** Undefined if the condition cannot be decided. */
function meets(condition: Condition, { values, range, hasData }: Facts): boolean | undefined {
  if (condition.type === 'variable') return meetsVariable(condition, values)
  if (condition.type === 'data') return hasData === undefined ? undefined : hasData === condition.value
  const longestMs = parseDuration(String(condition.value))
  return longestMs === undefined ? undefined : range.endMs - range.startMs <= longestMs
}

/** Conditions that cannot be decided do not count. Without any other, the part is shown. */
export function isShownBy(group: ConditionGroup | undefined, facts: Facts): boolean {
  const results = (group?.items ?? []).flatMap((condition) => meets(condition, facts) ?? [])
  if (!group || results.length === 0) return true
  return (group.needsAll ? results.every(Boolean) : results.some(Boolean)) !== group.hides
}

export const dependsOnData = (group: ConditionGroup | undefined): boolean =>
  group?.items.some(({ type }) => type === 'data') ?? false
