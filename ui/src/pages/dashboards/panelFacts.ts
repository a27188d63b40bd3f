// The facts that a panel has about its queries, for *Explore* and *Alert when…*.

import { LANGUAGES } from '../../language/resource'
import { isTotal } from '../../language/windows'
import { factParams, type Difference, type QueryFacts } from '../../state/described'
import { href } from '../../state/route.svelte'
import { lastingQuery } from './lastingQuery'
import { targetText, type Dashboard, type Panel, type Target } from './model'
import { SINGLE_VALUES } from './older'
import { queryOf, type PanelQuery } from './panelData'
import type { ShownFrame } from './settings'
import { signalOf, type Values } from './variables'

export interface DescribedQuery extends PanelQuery {
  refId: string | undefined
  isHidden: boolean | undefined
  facts: QueryFacts
}

/** Transformations that leave each value as it is, and keep all rows. */
const ARRANGING =
  /^(organize|merge|sortBy|renameByRegex|labelsToFields|joinBy\w+|seriesTo\w+|concatenate|filterFieldsByName|formatTime)$/

function differencesOf(panel: Panel, { signal, text }: PanelQuery): Difference[] {
  const { calcs } = (panel.options?.reduceOptions ?? {}) as { calcs?: string[] }
  const found: Record<Difference, unknown> = {
    transformations: panel.transformations?.some(({ id, disabled }) => !disabled && !ARRANGING.test(id)),
    calculation: SINGLE_VALUES.has(panel.type) && calcs?.some((name) => !name.startsWith('last')),
    shift: panel.timeShift,
    shares: panel.fieldConfig?.defaults?.custom?.stacking?.mode === 'percent',
    window: /\$\{?__range/.test(text) || isTotal(text, LANGUAGES[signal]),
  }
  return (Object.keys(found) as Difference[]).filter((name) => found[name])
}

/** A variable has the values of the dashboard's range. A rule reads that time each minute, so it is bounded. */
export const memoryHours = (rangeMs: number): number => Math.max(1, Math.min(24, Math.round(rangeMs / 3_600_000)))

/** The description of a query without its unit, which `withUnit` takes from the answer. */
export async function describe(
  dashboard: Dashboard,
  panel: Panel,
  target: Target,
  values: Values,
  hours: number,
): Promise<DescribedQuery> {
  const signal = signalOf(dashboard, target.datasource, panel.datasource)
  const write = async (own: Values) => (await queryOf(dashboard, panel, target, own)).text
  const setting = { dashboard, signal, values, memory: `${hours}h` }
  const { text, listed } = await lastingQuery(setting, write, targetText(target))
  const facts = { listed, differences: differencesOf(panel, { signal, text }) }
  return { signal, text, refId: target.refId, isHidden: target.hide, facts }
}

/** Adds the unit in which the panel shows the query. If overrides give its series several units, they are plain numbers. */
export function withUnit(query: DescribedQuery, panel: Panel, frames: ShownFrame[]): DescribedQuery {
  const columns = frames.flatMap(({ refId, columns }) =>
    columns.filter(
      ({ name, type }) => type === 'number' && (/^Value #(\w+)$/.exec(name)?.[1] ?? refId) === query.refId,
    ),
  )
  const units = new Set(columns.map(({ settings }) => settings.unit))
  const unit = units.size > 1 ? undefined : units.size === 1 ? [...units][0] : panel.fieldConfig?.defaults?.unit
  return { ...query, facts: { ...query.facts, unit: unit || 'none' } }
}

/** The query on the page of its signal. */
export const exploreUrl = ({ signal, text, facts }: DescribedQuery): string =>
  href(signal, { q: text, ...(signal === 'metrics' && factParams({ ...facts, differences: [] })) })
