// The values of alerts in the unit that their query shows.

import type { Rule } from '../../api/alerts'
import { shortCount, unitFormat } from '../../state/units'

export const COMPARISONS: Record<string, string> = {
  '>': 'above',
  '>=': 'at least',
  '<': 'below',
  '<=': 'at most',
  '==': 'equal to',
  '!=': 'not equal to',
}

const SCALES: Record<string, Record<string, number>> = {
  s: { ms: 0.001, s: 1, min: 60, h: 3600 },
  ms: { ms: 1, s: 1000 },
  bytes: { MiB: 2 ** 20, GiB: 2 ** 30, KiB: 1024, B: 1 },
  Bps: { 'MB/s': 1e6, 'kB/s': 1000, 'B/s': 1 },
  percentunit: { '%': 0.01, ratio: 1 },
  percent: { '%': 1 },
  celsius: { '°C': 1 },
  '/s': { 'per second': 1 },
}

/** The units in which a threshold can be typed, with their sizes in the unit of the values. The usual one comes first. */
export const scalesOf = (unit: string): Record<string, number> => SCALES[unit] ?? { [unit]: 1 }

/** The unit that the query shows, or else the one in which the rule's texts print its value. */
export function unitOfRule({ condition, annotations = {} }: Pick<Rule, 'condition' | 'annotations'>): string {
  const prints = (format: string) => Object.values(annotations).some((text) => text.includes(`$value | ${format}`))
  return condition?.unit || (prints('humanizePercentage') ? 'percentunit' : prints('humanizeDuration') ? 's' : '')
}

export function valueFormat(unit: string, threshold = 0): (value: number) => string {
  // A threshold is typed per second, so a rate has that unit however small it is.
  if (unit === '/s') return (value) => `${shortCount(value)}/s`
  if (unit === 'lines' || unit === 'spans')
    return (value) => `${shortCount(value)} ${value === 1 ? unit.slice(0, -1) : unit}`
  // A ratio that is compared with more than 1, such as retries per call, is no share.
  return unit === 'percentunit' && Math.abs(threshold) > 1 ? shortCount : unitFormat(unit)
}

export const formatOfRule = (rule: Rule) => valueFormat(unitOfRule(rule), rule.condition?.comparison?.threshold)
