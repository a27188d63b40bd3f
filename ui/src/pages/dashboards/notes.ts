// Parts of a dashboard that will not be shown, in words for its import.

import { missingDashboards, type StoredDashboard } from './linkedDashboards'
import {
  annotationQuery,
  annotationsOf,
  panelsOf,
  variablesOf,
  type Dashboard,
  type Datasource,
  type Panel,
} from './model'
import { modernized } from './older'
import { isTransformation } from './transform'
import { sourceTypeOf, isOwnSource } from './variables'

const VARIABLES = new Set(['query', 'datasource', 'custom', 'interval', 'constant', 'textbox', 'adhoc'])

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

/** `drawn` has the kinds of panels that are drawn, `dashboards` all that are here. */
export function importNotes(
  dashboard: Dashboard,
  drawn: ReadonlyMap<string, unknown>,
  dashboards: StoredDashboard[],
): string[] {
  const [kinds, sources, transformations, others] = [new Missing(), new Missing(), new Missing(), new Missing()]
  const foreign = (source: Datasource | string | null | undefined): string | undefined => {
    const type = sourceTypeOf(dashboard, source)
    return type && !isOwnSource(type) ? type : undefined
  }
  for (const stored of panelsOf(dashboard)) {
    if (stored.type === 'row') continue
    const panel = modernized(stored)
    if (!drawn.has(panel.type)) {
      kinds.add(panel.type, panel)
      continue
    }
    const targets = (panel.targets ?? []).filter((target) => !target.hide)
    const found = new Set(targets.flatMap((target) => foreign(target.datasource ?? panel.datasource) ?? []))
    for (const type of found) {
      if (type === '__expr__') others.add('Expressions over other queries are not supported', panel)
      else sources.add(type, panel)
    }
    if ((stored as { alert?: unknown }).alert)
      others.add('The panel’s alert is not imported. Create an alert rule under Alerts', panel)
    for (const { id, disabled } of panel.transformations ?? [])
      if (!disabled && !isTransformation(id)) transformations.add(id, panel)
  }
  const variables = variablesOf(dashboard)
  const strange = variables.filter((variable) => !VARIABLES.has(variable.type))
  const asked = variables.flatMap((variable) => {
    const type = variable.type === 'query' ? foreign(variable.datasource) : undefined
    return type
      ? [`The variable ${variable.name} queries ${type}, which is not supported, and keeps its stored value.`]
      : []
  })
  const marks = annotationsOf(dashboard).flatMap((annotation) => {
    const type = foreign(annotation.datasource)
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
    ...strange.map(
      (variable) =>
        `The variable ${variable.name} has the unsupported type ${variable.type} and keeps its stored value.`,
    ),
    ...asked,
    ...marks,
    ...written,
    ...(missing.length > 0 ? [`Links to ${listed(missing)} appear as soon as these dashboards are imported.`] : []),
  ]
  return [...new Set(all)]
}
