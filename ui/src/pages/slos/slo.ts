// The state of SLOs, from their rules and from the metrics that these record.

import type { RuleGroup } from '../../api/alerts'
import { fetchValues } from '../../api/prometheus'
import { parseDuration } from '../../state/time'
import { threeDigits } from '../../state/units'

export const BUDGET = 'slo:budget_left:ratio'
export const TARGET = 'slo:target:ratio'
export const REQUESTS = 'slo:requests:rate5m'
export const ERRORS = 'slo:errors:rate5m'
export const FAST_BURN = 'ErrorBudgetBurnsFast'
export const SLOW_BURN = 'ErrorBudgetBurnsSlowly'

export interface Slo {
  group: RuleGroup
  name: string
  service: string
  percent: number
  window: string
  /** Threshold in seconds, as in the label of the SLO's counters. */
  latency: string | undefined
  /** Whether an earlier release has stored rules that interpolate between bucket bounds. */
  isInterpolated: boolean
  firing: string[]
}

export interface SloState {
  budgetLeft: number | undefined
  /** Time for which the SLO has existed, if that is much less than its window. */
  ageS: number | undefined
  hasData: boolean
  hasOwnCounters: boolean
}

export function slosOf(groups: RuleGroup[]): Slo[] {
  const targets = groups.flatMap((group) =>
    group.rules.flatMap((rule) => (rule.name === TARGET ? { rule, group } : [])),
  )
  return targets.map(({ rule, group }) => {
    const { slo: name = '', service = '', window = '' } = rule.labels ?? {}
    const own = group.rules.filter(({ labels }) => labels?.slo === name)
    const errors = own.find((one) => one.name === ERRORS)?.query ?? ''
    const percent = Number((Number(/[\d.]+/.exec(rule.query)) * 100).toFixed(6))
    const latency = /traces_slo_.*?latency="([\d.]+)"/.exec(errors)?.[1]
    const isInterpolated = errors.includes('histogram_fraction')
    const firing = own.filter(({ state }) => state === 'firing').map((one) => one.name)
    return { group, name, service, percent, window, latency, isInterpolated, firing }
  })
}

/** States by the names of the SLOs. */
export async function fetchStates(slos: Slo[], signal: AbortSignal): Promise<Map<string, SloState>> {
  const query = (text: string) => fetchValues(text, Date.now(), { signal })
  const windows = [...new Set(slos.map(({ window }) => window))].filter((window) => parseDuration(window))
  const [budgets, requests, counters, evaluations] = await Promise.all([
    query(BUDGET),
    query(REQUESTS),
    query('count by (service, latency) (traces_slo_requests_total)'),
    Promise.all(windows.map((window) => query(`count_over_time(${TARGET}{window="${window}"}[${window}])`))),
  ])
  const counts = evaluations.flat()
  const stateOf = ({ name, service, latency, group, window }: Slo): SloState => {
    const own = (values: typeof budgets) => values.find(({ labels }) => labels.slo === name)?.value
    const ageS = (own(counts) ?? 0) * group.interval
    return {
      budgetLeft: own(budgets),
      ageS: ageS * 1000 < 0.9 * (parseDuration(window) ?? 0) ? ageS : undefined,
      hasData: own(requests) !== undefined,
      hasOwnCounters: counters.some(({ labels }) => labels.service === service && labels.latency === latency),
    }
  }
  return new Map(slos.map((slo) => [slo.name, stateOf(slo)]))
}

/** A young SLO has not used the budget of its whole window. It would, if its errors went on. */
export function budgetText(left: number, isYoung: boolean): string {
  if (left >= 0) return `${Math.round(left * 100)} %`
  return isYoung ? `burn rate ${threeDigits(1 - left)}` : `exhausted (${threeDigits(1 - left)}× used)`
}

export function burnText({ firing }: Slo): string {
  if (firing.includes(FAST_BURN)) return 'Fast burn.'
  return firing.includes(SLOW_BURN) ? 'Slow burn.' : ''
}

/** The reason why the budget is missing or not exact. */
export function dataWarning(slo: Slo, state: SloState | undefined): string {
  if (!state || state.ageS === 0) return ''
  if (!state.hasData) return `No data from ${slo.service}.`
  if (slo.isInterpolated) return 'Estimated from histogram buckets. Save the SLO again to count exactly.'
  return slo.latency && !state.hasOwnCounters ? 'Counted from histogram buckets, which may miss slow requests.' : ''
}
