// The behaviour of a rule without data. PromQL and LogQL compare only values that exist, so the expression must say it.

import { tokenize, type Token } from '../../language/tokens'

/** What is known about the values of a rule. */
export interface ValueKind {
  /** Whether they count or rate events, so that no value means zero. */
  isCount: boolean
  /** Whether there may be several series, of which some fall silent. */
  isGrouped: boolean
}

export interface Comparison {
  operator: string
  threshold: number
}

/** A group is missed for as long as this subquery finds it. Each evaluation reads that time, so it is short. */
const MEMORY = '[1h:1m]'
export const MEMORY_TEXT = 'an hour'

const holdsForZero = ({ operator, threshold }: Comparison): boolean =>
  (operator.includes('<') && threshold > 0) ||
  (operator.includes('>') && threshold < 0) ||
  (operator === '!=' ? threshold !== 0 : operator.includes('=') && threshold === 0)

/** Whether the sentence of the rule is true without data, as "fewer than 1 line" is. */
export const firesByItself = ({ isCount }: ValueKind, comparison: Comparison): boolean =>
  isCount && holdsForZero(comparison)

const zeros = (values: string): string => `last_over_time((${values})${MEMORY}) * 0 or on () vector(0)`

const withZeros = (values: string, { isGrouped }: ValueKind): string =>
  `(${values} or ${isGrouped ? zeros(values) : 'on () vector(0)'})`

/** The comparison that follows binds more tightly than `or`, so it applies to the values alone. */
const withAbsence = (values: string, { isGrouped }: ValueKind): string =>
  `(${isGrouped ? `(${zeros(values)}) unless` : 'vector(0) unless on ()'} ${values}) or ${values}`

export function writeRule(values: string, kind: ValueKind, comparison: Comparison, firesWithoutData: boolean): string {
  const form = firesByItself(kind, comparison) ? withZeros : withAbsence
  return `${firesWithoutData ? form(values, kind) : values} ${comparison.operator} ${comparison.threshold}`
}

/** The tokens within exactly `depth` parentheses, without those parentheses. */
export function tokensAt(text: string, depth: number): Token[] {
  let open = 0
  return tokenize(text).filter((token) => {
    open += Number(token.text === '(') - Number(token.text === ')')
    return open === depth && token.text !== '(' && token.text !== ')'
  })
}

const wordsOf = (text: string): string => JSON.stringify(tokenize(text).map((token) => token.text))

/** The values within the left side of a comparison that `writeRule` wrote to fire without data; undefined for any other text. */
export function guardedValues(compared: string, kindOf: (values: string) => ValueKind | undefined): string | undefined {
  const [inner, outer] = [1, 0].map((depth) => tokensAt(compared, depth).find(({ text }) => text === 'or'))
  const values = (outer ? compared.slice(outer.to) : compared.slice(1, inner?.from ?? 1)).trim()
  const kind = values === '' ? undefined : kindOf(values)
  if (!kind || (!outer && !kind.isCount)) return undefined
  return wordsOf((outer ? withAbsence : withZeros)(values, kind)) === wordsOf(compared) ? values : undefined
}
