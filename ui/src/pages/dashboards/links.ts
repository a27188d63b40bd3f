// Links of dashboards, panels and values, with variables in their addresses.

import type { DocumentEntry } from '../../api/documents'
import { href, route } from '../../state/route.svelte'
import type { Cell } from './frames'
import { dashboardAt } from './linkedDashboards'
import type { DashboardLink, Link } from './model'
import type { ShownColumn, ShownFrame } from './settings'
import { interpolate, paramsOf, referencesIn, type Values } from './variables'

export interface ShownLink {
  title: string
  url: string
  /** Leads out of this application. */
  isOutside: boolean
}

/** The values that a link can name: the variables of the dashboard, and the value that it belongs to. */
export interface LinkScope {
  dashboards: DocumentEntry[]
  values: Values
  frame?: ShownFrame | undefined
  column?: ShownColumn | undefined
  row?: number | undefined
  text?: string | undefined
}

const timeParams = () => `from=${encodeURIComponent(route.from)}&to=${encodeURIComponent(route.to)}`

/** The variables that a link passes on. A constant belongs to its dashboard. */
const passedVariables = (values: Values) =>
  [...values].filter(
    ([, { variable, chosen }]) => chosen.length > 0 && variable.type !== 'constant' && !variable.skipUrlSync,
  )

const variableParams = (values: Values): string =>
  passedVariables(values)
    .map(([name, state]) => paramsOf(name, state))
    .join('&')

/** Lets `var-host=$host` pass on the choice itself, which may be *All* or several values. */
const withChoices = (address: string, values: Values): string =>
  address.replace(/\bvar-(\w+)=(\$\w+|\$\{\w+\})(?=&|#|$)/g, (whole, name: string, reference: string) => {
    const state = values.get(referencesIn(reference)[0] ?? '')
    return state && !state.builtIn ? paramsOf(name, state) : whole
  })

/** The part of a value that a name such as `__field.labels.pod` means; undefined for other names. */
function partOf(name: string, { frame, column, row = 0, text }: LinkScope): Cell | undefined {
  const cell = (one: ShownColumn | undefined) => one?.values[row] ?? ''
  if (/^__value\.(raw|numeric|time)$/.test(name)) return cell(column)
  if (name === '__value.text' || name === '__value') return text ?? ''
  if (name === '__field.name' || name === '__field.displayName' || name === '__series.name') return column?.title ?? ''
  const label = /^__field\.labels(?:\.([\w.-]+)|\["(.*)"\])$/.exec(name)
  if (label) return column?.labels[label[1] ?? label[2] ?? ''] ?? ''
  const field = /^__data\.fields(?:\.([\w -]+?)|\["?(.*?)"?\])(?:\.(?:text|numeric))?$/.exec(name)
  const wanted = field?.[1] ?? field?.[2]
  if (wanted !== undefined)
    return cell(frame?.columns.find((one, at) => one.title === wanted || one.name === wanted || String(at) === wanted))
  const place = /^__cell(?:_(\d+))?$/.exec(name)
  if (place) return place[1] ? cell(frame?.columns[Number(place[1])]) : (text ?? '')
  return undefined
}

/** Puts everything into a text that a link can name. Values in addresses are encoded. */
function filled(text: string, scope: LinkScope, isAddress: boolean): string {
  const encoded = (value: Cell | undefined) =>
    isAddress ? encodeURIComponent(String(value ?? '')) : String(value ?? '')
  const { startMs, endMs } = route.range
  const special: Record<string, string> = {
    __url_time_range: timeParams(),
    __all_variables: variableParams(scope.values),
    __from: String(Math.round(startMs)),
    __to: String(Math.round(endMs)),
  }
  const own = text.replace(
    /\$\{(__[^}:]+)(?::[^}]*)?\}|\$(__(?:url_time_range|all_variables|from|to|cell(?:_\d+)?))\b/g,
    (whole, braced: string | undefined, plain: string | undefined) => {
      const name = braced ?? plain ?? ''
      if (/^\$\{__(from|to):date/.test(whole)) return whole
      if (special[name] !== undefined) return special[name]
      const part = partOf(name, scope)
      return part === undefined ? whole : encoded(part)
    },
  )
  return isAddress
    ? interpolate(withChoices(own, scope.values), scope.values, 'address')
    : interpolate(own, scope.values, 'text')
}

/** Address of the dashboard that a link of Grafana names; undefined if it is not here. */
function dashboardAddress(path: string, search: URLSearchParams, dashboards: DocumentEntry[]): string | undefined {
  const dashboard = dashboardAt(path, dashboards)
  if (!dashboard) return undefined
  const names = [...new Set(search.keys())].filter((name) => /^(var-|from$|to$)/.test(name))
  return href('dashboards', {
    dashboard: dashboard.name,
    ...Object.fromEntries(names.map((name) => [name, search.getAll(name)])),
  })
}

/** A link with its address; undefined if it leads to a dashboard or a page that is not here. */
export function shownLink(link: Link & DashboardLink, scope: LinkScope): ShownLink | undefined {
  let address = filled(link.url ?? '', scope, true).trim()
  const title = filled(link.title || link.tooltip || address, scope, false)
  const join = (params: string) => (address += (address.includes('?') ? '&' : '?') + params)
  if (link.keepTime) join(timeParams())
  if (link.includeVars) join(variableParams(scope.values))
  // Other schemes could run something.
  if (/^https?:\/\//i.test(address)) return { title, url: address, isOutside: true }
  const [path = '', search = ''] = address.split('?', 2)
  const url = dashboardAddress(path, new URLSearchParams(search), scope.dashboards)
  return url === undefined ? undefined : { title, url, isOutside: false }
}

export const shownLinks = (links: Link[] | undefined, scope: LinkScope): ShownLink[] =>
  (links ?? []).flatMap((link) => shownLink(link, scope) ?? [])

/** Dashboards with all tags of a link to related dashboards. */
export function sisterDashboards(link: DashboardLink, dashboards: DocumentEntry[], values: Values): ShownLink[] {
  const tags = link.tags ?? []
  return dashboards
    .filter((dashboard) => tags.every((tag) => dashboard.tags?.includes(tag)))
    .map((dashboard) => {
      const chosen = link.includeVars
        ? passedVariables(values).map(([name, state]): [string, string[]] => [`var-${name}`, state.chosen])
        : []
      return {
        title: dashboard.title,
        url: href('dashboards', { dashboard: dashboard.name, ...Object.fromEntries(chosen) }),
        isOutside: false,
      }
    })
}
