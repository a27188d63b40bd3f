// Panels that suit their queries: title, type, unit and legend.

import { describeQuery } from '../../language/builder/describe'
import { readFormula } from '../../language/builder/formula'
import { readQuery } from '../../language/builder/text'
import type { Language } from '../../language/joins'
import type { Syntax } from '../../language/syntax'
import { isTotal } from '../../language/windows'
import { NEW_PANEL_TITLE, newPanel } from './edits'
import type { Dashboard, Panel, Target } from './model'

interface PanelQueryText {
  text: string
  language: Language
}

/** The types of data sources in Grafana. */
export const SOURCES = { promql: 'prometheus', logql: 'loki', traceql: 'tempo' } as const

/** Grafana reads TraceQL from `query`, and the other languages from `expr`. */
export function setQueryText(target: Target, { text, language }: PanelQueryText): void {
  if (target.queryType === 'traceqlSearch') target.queryType = 'traceql'
  if (language === 'traceql') delete target.expr
  else delete target.query
  target[language === 'traceql' ? 'query' : 'expr'] = text
}

/** The shortest step that suits a query. A ratio of the few log lines in some seconds jumps between its extremes. */
const intervalOf = (syntax: Syntax) => (syntax.language === 'logql' && readFormula(syntax) ? '1m' : null)

export function panelFor(dashboard: Dashboard, queries: Syntax[], language: Language): Panel {
  const described = queries.map(describeQuery)
  const datasource = { type: SOURCES[language] }
  const targets = queries.map(({ text }, at) => {
    const legendFormat = described[at]?.legend
    const target: Target = { refId: String.fromCharCode(65 + at), datasource, ...(legendFormat && { legendFormat }) }
    setQueryText(target, { text, language })
    return target
  })
  // Queries with different units share a plain axis.
  const unit = described.every((one) => one.unit === described[0]?.unit) ? described[0]?.unit : undefined
  const interval = queries.map(intervalOf).find(Boolean)
  return {
    ...newPanel(dashboard),
    ...(interval && { interval }),
    title: described[0]?.title,
    type: described[0]?.panelType ?? 'timeseries',
    datasource,
    targets,
    fieldConfig: { defaults: unit ? { unit } : {}, overrides: [] },
  }
}

/** Lets the settings of a panel follow a change of its query, except those that the user has chosen. */
export function followQuery(panel: Panel, target: Target, before: Syntax, after: Syntax): void {
  const [old, next] = [describeQuery(before), describeQuery(after)]
  if ((target.legendFormat || undefined) === old.legend) target.legendFormat = next.legend
  if (panel.targets?.length !== 1) return
  if (panel.title === old.title || panel.title === NEW_PANEL_TITLE) panel.title = next.title || NEW_PANEL_TITLE
  // Only a panel of logs shows lines, and it shows nothing else.
  const cannotShow = old.panelType !== next.panelType && [panel.type, next.panelType].includes('logs')
  if (panel.type === old.panelType || cannotShow) panel.type = next.panelType
  if ((panel.interval ?? null) === intervalOf(before) && intervalOf(before) !== intervalOf(after))
    panel.interval = intervalOf(after)
  const defaults = panel.fieldConfig?.defaults
  if (defaults?.unit === old.unit && next.unit !== old.unit)
    panel.fieldConfig = { ...panel.fieldConfig, defaults: { ...defaults, unit: next.unit } }
}

/** Whether a query counts in each step, so that the number for the whole range is the sum of its points. */
export const countsPerStep = (syntax: Syntax): boolean =>
  isTotal(syntax.text, syntax.language) && readQuery(syntax) !== undefined
