// Label matchers and grouped aggregations, which LogQL and PromQL write alike.

import type { SyntaxNode } from '../syntax'
import { alternatives, escapedRegex, quoted } from '../tokens'
import { isComparison, type Filter, type Operator } from './model'

/** Dashboards escape the values of variables for double quotes, so a variable must not stand in backticks. */
export const stringText = (value: string): string => (/\$|\[\[/.test(value) ? JSON.stringify(value) : quoted(value))

/** The operator and value of a matcher, such as `=~"a|b"`. */
export function conditionText({ operator, values }: Filter): string {
  if (values.length === 1) return operator + stringText(values[0] ?? '')
  return (operator === '=' ? '=~' : '!~') + stringText(values.map(escapedRegex).join('|'))
}

export function readMatcher(matcher: SyntaxNode, origin: Filter['origin']): Filter | undefined {
  const [name, sign, ...rest] = matcher.children
  if (!name || !sign) return undefined
  const [operator, value] = [sign.text as Operator, rest.map((node) => node.value).join('')]
  if (rest[0]?.kind !== 'string' && !isComparison(operator)) return undefined
  const listed = operator.endsWith('~') ? alternatives(value) : undefined
  if (!listed || listed.length < 2) return { name: name.value, origin, operator, values: [value] }
  return { name: name.value, origin, operator: operator === '=~' ? '=' : '!=', values: listed }
}

export const groupedText = (operator: string, names: string[], inner: string): string =>
  names.length > 0 ? `${operator} by (${names.join(', ')}) (${inner})` : `${operator}(${inner})`
