// The chosen values of a variable: from the URL, from the dashboard, or after a variable that it depends on has changed.

import type { Variable } from './model'
import { ALL, AUTO, type VariableState } from './variables'

type Offer = Pick<VariableState, 'variable' | 'options' | 'texts'>

export const asList = (value: string | string[] | undefined): string[] =>
  value === undefined ? [] : Array.isArray(value) ? value : [value]

/** Older dashboards add the name of the variable to `AUTO`. */
export const withAutoName = (value: string): string => (value.startsWith(AUTO) ? AUTO : value)

const isFreeText = ({ type }: Variable): boolean => type === 'textbox' || type === 'adhoc'

export const isSameList = (a: string[], b: string[]): boolean =>
  a.length === b.length && a.every((value, at) => value === b[at])

const optionNamed = ({ options, texts }: Offer, text: string | undefined): string | undefined =>
  options.findLast((option) => (texts?.get(option) ?? option) === text)

/** Keeps the values that are offered. A single value may be found by its `text`. If none is left, *All* or the first one is chosen. */
function validChoice(offer: Offer, wanted: string[], text: string | undefined): string[] {
  const { variable, options } = offer
  const fallback = variable.includeAll ? [ALL] : options.slice(0, 1)
  if (wanted[0] === ALL) return fallback
  const offered = new Set(options)
  const known = wanted.filter((value) => offered.has(value))
  if (variable.multi) return known.length > 0 ? known : fallback
  const single = known[0] ?? optionNamed(offer, text)
  return single === undefined ? fallback : [single]
}

/** The values of a link stay even if they are not offered, because the link may be about a host that has since gone. */
function linkedChoice(offer: Offer, linked: string[]): string[] {
  const { variable, options } = offer
  const [first = ''] = linked
  // Older versions of Grafana wrote `All`, or the custom value that stands for it.
  const isAll = linked.at(-1) === ALL || (variable.includeAll && [ALL, 'All', variable.allValue || ALL].includes(first))
  if (isAll) return variable.includeAll || variable.multi ? [ALL] : options.slice(0, 1)
  if (variable.multi) return linked.filter((value) => value !== ALL)
  return [options.includes(first) ? first : (optionNamed(offer, first) ?? first)]
}

/** The choice when a dashboard is opened with the values `linked` in its URL. */
export function firstChoice(offer: Offer, linked: string[]): string[] {
  const { variable, options } = offer
  if (isFreeText(variable)) return linked.length > 0 ? linked : options
  if (linked.length > 0) return linkedChoice(offer, linked.map(withAutoName))
  return validChoice(offer, asList(variable.current?.value).map(withAutoName), asList(variable.current?.text)[0])
}

/** The choice after the options of `before` have been replaced. */
export function followingChoice(offer: Offer, { chosen, texts }: VariableState): string[] {
  const [first = ''] = chosen
  return isFreeText(offer.variable) ? chosen : validChoice(offer, chosen, texts?.get(first) ?? first)
}

/** Chosen values that the variable's query does not give, such as a host of another environment in an old link. */
export function unofferedValues({ variable, options, chosen, error }: VariableState): string[] {
  if (error || variable.type !== 'query') return []
  return chosen.filter((value) => value !== ALL && !options.includes(value))
}
