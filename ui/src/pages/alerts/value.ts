// The values of alerts in the unit that their query shows.

import { unitOf } from '../../language/promql'
import { tokenize } from '../../language/tokens'
import { secondsText, shortCount, unitFormat } from '../../state/units'
import { isOverLogs, type Condition } from './rule'
import { readRule } from './ruleQuery'

export const COMPARISONS: Record<string, string> = {
  '>': 'above',
  '>=': 'at least',
  '<': 'below',
  '<=': 'at most',
  '==': 'equal to',
  '!=': 'not equal to',
}

/** A threshold is typed per second, so a rate has that unit however small it is. */
const perSecond = (value: number): string => `${shortCount(value)}/s`

/** What a side of a division counts: the last word of its metric, or `rows` for log lines and spans. */
const countedBy = (side: string): string =>
  /_(total|count|bucket|bytes|sum)\b/
    .exec(side.replace(/\{[^}]*\}|\bby\s*\([^)]*\)/g, ''))?.[1]
    ?.replace('bucket', 'count') ?? (/\(\s*\{/.test(side) ? 'rows' : '')

/** Formats the values of a rule. A query whose unit is not evident gets plain numbers. */
export function valueFormat(
  { query: compared, threshold }: Condition,
  prefersPromql: boolean,
): (value: number) => string {
  const query = readRule(`${compared} > 0`, prefersPromql).values
  const tokens = tokenize(query)
  const operators = tokens.filter(({ text }) => /^[-+*/%^]$/.test(text))
  const [slash, ...others] = operators
  if (slash?.text === '/' && others.length === 0) {
    const [above, below] = [query.slice(0, slash.from), query.slice(slash.to)]
    if (/_seconds_sum\b/.test(above) && /_seconds_count\b/.test(below)) return secondsText
    const isShare = countedBy(above) !== '' && countedBy(above) === countedBy(below) && Math.abs(threshold ?? 2) <= 1
    return isShare ? unitFormat('percentunit') : shortCount
  }
  if (operators.length > 0) return /\b100\s*\*|\*\s*100\b/.test(query) ? unitFormat('percent') : shortCount
  const calls = (name: string) => tokens.some(({ text }) => text === name)
  if (calls('count') || calls('absent')) return shortCount
  if (isOverLogs(query, prefersPromql)) {
    if (calls('unwrap')) return shortCount
    if (calls('count_over_time')) return (value) => `${shortCount(value)} ${value === 1 ? 'line' : 'lines'}`
    return calls('rate') ? perSecond : shortCount
  }
  const unit = unitOf(query)
  const isPlainRate = calls('rate') && !calls('histogram_quantile') && !/_seconds/.test(query)
  return unit === undefined && isPlainRate ? perSecond : unitFormat(unit)
}
