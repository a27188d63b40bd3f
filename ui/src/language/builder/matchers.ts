// Label matchers and grouped aggregations, which LogQL and PromQL write alike.

import { alternatives, escapedRegex, quoted } from '../tokens'
import type { Filter, Operator } from './model'
import type { Reader } from './reader'

/** Dashboards escape the values of variables for double quotes, so a variable must not stand in backticks. */
export const stringText = (value: string): string => (/\$|\[\[/.test(value) ? JSON.stringify(value) : quoted(value))

/** The operator and value of a matcher, such as `=~"a|b"`. */
export function conditionText({ operator, values }: Filter): string {
  if (values.length === 1) return operator + stringText(values[0] ?? '')
  return (operator === '=' ? '=~' : '!~') + stringText(values.map(escapedRegex).join('|'))
}

export function readCondition(reader: Reader): Pick<Filter, 'operator' | 'values'> {
  const operator = reader.expect(/=~|!~|!=|=/) as Operator
  const value = reader.string()
  const listed = operator.endsWith('~') ? alternatives(value) : undefined
  if (!listed || listed.length < 2) return { operator, values: [value] }
  return { operator: operator === '=~' ? '=' : '!=', values: listed }
}

export const groupedText = (operator: string, names: string[], inner: string): string =>
  names.length > 0 ? `${operator} by (${names.join(', ')}) (${inner})` : `${operator}(${inner})`
