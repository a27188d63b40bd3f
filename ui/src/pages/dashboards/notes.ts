// Parts of a dashboard that will not be shown, in words for its import.

import { ignoredInPanel, ignoredInVariable } from './ignoredOptions'
import { missingDashboards, type StoredDashboard } from './linkedDashboards'
import {
  allVariablesOf,
  annotationQuery,
  annotationsOf,
  dashboardOf,
  LIBRARY_PANEL,
  panelsOf,
  type Dashboard,
  type Datasource,
  type Panel,
} from './model'
import { modernized } from './older'
import { isTransformation } from './transform'
import { unreadNotes } from './unreadKeys'
import { signalOf, sourceTypeOf, isOwnSource } from './variables'

const VARIABLES = new Set(['query', 'datasource', 'custom', 'interval', 'constant', 'textbox', 'adhoc'])

const NO_LIBRARY_PANEL =
  'The export does not contain this library panel. Export the dashboard for another Grafana instance'

const listed = (names: string[]): string => {
  const shown = names.slice(0, 3).map((name) => `“${name || 'untitled'}”`)
  const rest = names.length - shown.length
  return shown.join(', ') + (rest > 0 ? ` and ${rest} more` : '')
}

/** Groups panels by something that is missing for them. */
class Missing {
  readonly #panels = new Map<string, string[]>()

  add(what: string, panel: Panel): void {
    this.#panels.set(what, [...(this.#panels.get(what) ?? []), panel.title ?? ''])
  }

  texts(text: (what: string, panels: string) => string): string[] {
    return [...this.#panels].map(([what, panels]) => text(what, listed([...new Set(panels)])))
  }
}

function foreignType(dashboard: Dashboard, source: Datasource | string | null | undefined): string | undefined {
  const type = sourceTypeOf(dashboard, source)
  return type && !isOwnSource(type) ? type : undefined
}

function variableNotes(dashboard: Dashboard): string[] {
  const variables = allVariablesOf(dashboard)
  const strange = variables
    .filter(({ type }) => !VARIABLES.has(type))
    .map(({ name, type }) => `The variable ${name} has the unsupported type ${type} and keeps its stored value.`)
  const others = variables.flatMap((variable) => {
    const { name, type, datasource } = variable
    if (!VARIABLES.has(type)) return []
    const source = type === 'query' ? foreignType(dashboard, datasource) : undefined
    if (source) return [`The variable ${name} queries ${source}, which is not supported, and keeps its stored value.`]
    if (type === 'adhoc' && signalOf(dashboard, datasource) === 'traces')
      return [`The filters of the variable ${name} are ignored, because they apply to traces.`]
    return ignoredInVariable(variable).map((option) => `The option ${option} of the variable ${name} is ignored.`)
  })
  return [...strange, ...others]
}

/** `drawn` has the kinds of panels that are drawn, `dashboards` all that are here. */
export function importNotes(
  content: unknown,
  drawn: ReadonlyMap<string, unknown>,
  dashboards: StoredDashboard[],
): string[] {
  const dashboard = dashboardOf(content)
  const [kinds, sources, transformations, others] = [new Missing(), new Missing(), new Missing(), new Missing()]
  const foreign = (source: Datasource | string | null | undefined) => foreignType(dashboard, source)
  for (const stored of panelsOf(dashboard)) {
    if (stored.type === 'row') continue
    const panel = modernized(stored)
    if (!drawn.has(panel.type)) {
      if (panel.type === LIBRARY_PANEL) others.add(NO_LIBRARY_PANEL, panel)
      else kinds.add(panel.type, panel)
      continue
    }
    const targets = (panel.targets ?? []).filter((target) => !target.hide)
    const found = new Set(targets.flatMap((target) => foreign(target.datasource ?? panel.datasource) ?? []))
    for (const type of found) {
      if (type === '__expr__') others.add('Expressions over other queries are not supported', panel)
      else sources.add(type, panel)
    }
    const own = targets.filter((target) => !foreign(target.datasource ?? panel.datasource))
    for (const what of ignoredInPanel(panel, own)) others.add(`${what} is ignored`, panel)
    if ((stored as { alert?: unknown }).alert)
      others.add('The panel’s alert is not imported. Create an alert rule under Alerts', panel)
    for (const { id, disabled } of panel.transformations ?? [])
      if (!disabled && !isTransformation(id)) transformations.add(id, panel)
  }
  const marks = annotationsOf(dashboard).flatMap((annotation) => {
    const type = signalOf(dashboard, annotation.datasource) === 'traces' ? 'traces' : foreign(annotation.datasource)
    return type ? [`The annotation “${annotation.name ?? ''}” queries ${type}, which is not supported.`] : []
  })
  const written = (dashboard.annotations?.list ?? [])
    .filter((one) => !one.builtIn && one.enable !== false && annotationQuery(one) === '')
    .map(
      ({ name }) =>
        `The annotation “${name ?? ''}” shows annotations from Grafana’s database, which an exported dashboard does not contain.`,
    )
  const missing = missingDashboards(dashboard, dashboards)
  const all = [
    ...kinds.texts((kind, panels) => `${panels}: the panel type ${kind} is not supported. Queries are shown as links.`),
    ...sources.texts(
      (type, panels) => `${panels}: queries ${type}. Only logs, metrics and traces of this server can be queried.`,
    ),
    ...transformations.texts((id, panels) => `${panels}: the transformation ${id} is not supported.`),
    ...others.texts((what, panels) => `${panels}: ${what}.`),
    ...variableNotes(dashboard),
    ...marks,
    ...written,
    ...unreadNotes(content),
    ...(missing.length > 0 ? [`Links to ${listed(missing)} appear as soon as these dashboards are imported.`] : []),
  ]
  return [...new Set(all)]
}
