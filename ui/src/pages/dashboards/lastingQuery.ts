// The query of a panel for use outside of its dashboard. There, *All* must keep its meaning: not the values of today, but every value
// that the variable's query gives, also later.

import { parseLeniently } from '../../api/syntax'
import { metricOf } from '../../language/builder/promql'
import { LANGUAGES } from '../../language/resource'
import { childrenOf, edited, findAll, insertion, type Edit, type Syntax, type SyntaxNode } from '../../language/syntax'
import { quoted } from '../../language/tokens'
import type { Dashboard } from './model'
import { ALL, interpolateQuery, isOwnSource, referencesIn, signalOf, sourceTypeOf } from './variables'
import type { SignalKind, Values, VariableState } from './variables'
import { labelValuesOf, queryText, regexOf } from './variableValues'

export interface LastingQuery {
  text: string
  /** Variables that had to be written as the list of their present values. */
  listed: string[]
}

export interface Setting {
  dashboard: Dashboard
  signal: SignalKind
  values: Values
  /** Time for which a value stays one of its variable after its last sample, such as `1h`. */
  memory: string
}

/** Where the values of a variable come from. */
interface Origin {
  label: string
  /** The selector with its variables; empty for all series or streams. */
  selector: string
  /** A pattern that the values must match. */
  pattern: string | undefined
}

/** Only the list of a query changes by itself. */
const isOpenList = ({ variable, chosen }: VariableState): boolean =>
  chosen[0] === ALL && !variable.allValue && variable.type === 'query'

/** Undefined if no matcher or join can stand for the variable's query. */
function originOf({ variable }: VariableState, { dashboard, signal, values }: Setting): Origin | undefined {
  const found = labelValuesOf(queryText(variable))
  const isOwn = isOwnSource(sourceTypeOf(dashboard, variable.datasource) ?? '')
  if (!found || !isOwn || signal === 'traces' || signalOf(dashboard, variable.datasource) !== signal) return undefined
  const regex = regexOf(variable, values)
  if (regex === '') return { ...found, pattern: undefined }
  // A group changes the values, and RE2 has no lookarounds.
  const [, source, flags] = /^\/(.*)\/(i?)$/s.exec(regex) ?? []
  const dependsOnList = referencesIn(variable.regex ?? '').some((name) => values.get(name)?.chosen[0] === ALL)
  if (source === undefined || /\((?!\?:)/.test(source) || dependsOnList) return undefined
  return { ...found, pattern: `.*(?${flags}:${source}).*` }
}

const placeholderOf = (name: string): string => `__all_${name}__`

const withPlaceholders = (values: Values, names: string[]): Values =>
  new Map(
    [...values].map(([name, state]) => [
      name,
      names.includes(name) ? { ...state, variable: { ...state.variable, allValue: placeholderOf(name) } } : state,
    ]),
  )

const matchersIn = (selector: SyntaxNode | undefined): string[] =>
  childrenOf(selector, 'matcher').map(({ children }) => JSON.stringify(children.map(({ value }) => value)))

/** Whether each series of `selector` is also one of `origin`. */
const isWithin = (selector: SyntaxNode, origin: SyntaxNode | undefined): boolean =>
  ['', metricOf(selector)].includes(metricOf(origin)) &&
  matchersIn(origin).every((one) => matchersIn(selector).includes(one))

/** The smallest part of a PromQL query around `selector` that is an instant vector with its labels; undefined if there is none. */
function vectorAround(parent: Syntax | SyntaxNode, selector: SyntaxNode): { from: number; to: number } | undefined {
  const at = parent.children.findIndex(({ from, to }) => from <= selector.from && selector.to <= to)
  const [child, next] = parent.children.slice(at)
  if (child !== selector) return child && vectorAround(child, selector)
  const call = 'kind' in parent && parent.kind === 'call' ? parent : undefined
  const name = call?.children[0]?.text.toLowerCase()
  // `timestamp` needs the selector itself to see the times of samples.
  if (next?.kind === 'window' || name === 'timestamp') return name === 'absent_over_time' ? undefined : call
  return /^(offset|@|anchored|smoothed)$/i.test(next?.text ?? '') ? undefined : selector
}

/** The series that have the values of a variable as the label `label`. */
async function memberSeries(origin: Origin, label: string, setting: Setting): Promise<LastingQuery> {
  // A host that is down has no samples, and must stay among the values.
  const template = `last_over_time(${origin.selector || `{${origin.label}=~".+"}`}[${setting.memory}])`
  const found = await lastingQuery(setting, (values) => interpolateQuery(template, values, 'metrics'), template)
  if (label === origin.label) return found
  const renamed = `label_replace(group by (${origin.label}) (${found.text}), "${label}", "$1", "${origin.label}", "(.*)")`
  return { ...found, text: renamed }
}

interface Rewrite {
  edits: Edit[]
  listed: string[]
}

/** Edits that write out all uses of a variable; undefined if one of them has no lasting form. */
async function rewrite(syntax: Syntax, name: string, open: string[], setting: Setting): Promise<Rewrite | undefined> {
  const [state, placeholder] = [setting.values.get(name), placeholderOf(name)]
  const origin = state && originOf(state, setting)
  if (!origin) return undefined
  const uses = findAll(syntax, 'selector').flatMap((selector) =>
    childrenOf(selector, 'matcher').flatMap(({ children: [label, operator, value] }) => {
      const isWhole = value?.value.replace(/^\^?\(?(\w+)\)?\$?$/, '$1') === placeholder && operator?.text === '=~'
      return label && value && isWhole ? [{ selector, label: label.text, value }] : []
    }),
  )
  if (uses.length !== syntax.text.split(placeholder).length - 1) return undefined
  const own = interpolateQuery(origin.selector, withPlaceholders(setting.values, open), setting.signal)
  const [originSelector] = findAll(await parseLeniently(own, syntax.language), 'selector')
  if (own !== '' && !originSelector) return undefined
  // Without the variable itself, a cycle of references ends.
  const others = new Map([...setting.values].filter(([other]) => other !== name))
  const result: Rewrite = { edits: [], listed: [] }
  for (const { selector, label, value } of uses) {
    result.edits.push({ ...value, text: origin.pattern ? `".+", ${label}=~${quoted(origin.pattern)}` : '".+"' })
    if (label === origin.label && isWithin(selector, originSelector)) continue
    const isPlain = [label, origin.label].every((one) => /^[a-z]\w*$/i.test(one))
    const vector = setting.signal === 'metrics' && isPlain && vectorAround(syntax, selector)
    if (!vector) return undefined
    const members = await memberSeries(origin, label, { ...setting, values: others })
    result.edits.push(insertion(vector.from, '('), insertion(vector.to, ` and on (${label}) ${members.text})`))
    result.listed.push(...members.listed)
  }
  return result
}

/** `write` gives the query for some values of the variables, and `template` is its text with their references. */
export async function lastingQuery(
  setting: Setting,
  write: (values: Values) => string | Promise<string>,
  template: string,
): Promise<LastingQuery> {
  const { values, signal } = setting
  const all = [...new Set(referencesIn(template))].filter((name) => {
    const state = values.get(name)
    return state && isOpenList(state)
  })
  for (let open = all; open.length > 0;) {
    const syntax = await parseLeniently(await write(withPlaceholders(values, open)), LANGUAGES[signal])
    const rewrites = await Promise.all(open.map((name) => rewrite(syntax, name, open, setting)))
    const done = rewrites.filter((one) => one !== undefined)
    if (done.length === open.length) {
      const listed = [...all.filter((name) => !open.includes(name)), ...done.flatMap((one) => one.listed)]
      return {
        text: edited(
          syntax,
          done.flatMap((one) => one.edits),
        ),
        listed: [...new Set(listed)],
      }
    }
    open = open.filter((_, at) => rewrites[at])
  }
  return { text: await write(values), listed: all }
}
