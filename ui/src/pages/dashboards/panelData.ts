// Runs the queries of a panel and brings the answers into tables.

import { warningsOf } from '../../api/answerNotes'
import { ApiError } from '../../api/client'
import { parseQuery } from '../../api/syntax'
import { withLogFilters } from '../../language/logql'
import { withIntervals, withMatcher } from '../../language/promql'
import type { TimeRange } from '../../state/time'
import { route } from '../../state/route.svelte'
import { endsEarly, type SilentQuery } from './blindHints'
import { withBuiltIns } from './builtIns'
import { comparisonNotes } from './comparison'
import { modernized } from './older'
import { panelsOf, targetText, type Dashboard, type Panel, type Target } from './model'
import { defaultStep, intervalSeconds, panelRange, stepOf } from './panelTimes'
import { answerOf, type Answer, type PanelLine, type Question } from './queries'
import { withSettings, type ShownFrame } from './settings'
import { transformed } from './transform'
import {
  interpolate,
  interpolateQuery,
  matchersOf,
  signalOf,
  sourceTypeOf,
  type SignalKind,
  type Values,
} from './variables'
import { showsExtremes, worstOf } from './worstValues'

export interface PanelData {
  frames: ShownFrame[]
  lines: PanelLine[]
  stepS: number
  /** The times that the panel shows, which may differ from those of the dashboard. */
  range: TimeRange
  /** Parts that are left out, in words. */
  notes: string[]
  /** Warnings of the server about the result. */
  warnings: string[]
  /** Queries without data at the end of the range. */
  silent: SilentQuery[]
}

export interface PanelQuery {
  signal: SignalKind
  text: string
}

/** The query of a target as it is sent, without variables. */
export async function queryOf(dashboard: Dashboard, panel: Panel, target: Target, values: Values): Promise<PanelQuery> {
  const signal = signalOf(dashboard, target.datasource, panel.datasource)
  const text = interpolateQuery(targetText(target), values, signal)
  const matchers = matchersOf(dashboard, values, signal)
  if (matchers.length === 0 || signal === 'traces') return { signal, text }
  if (signal === 'logs') return { signal, text: withLogFilters(await parseQuery(text, 'logql'), matchers) }
  return { signal, text: withMatcher(await parseQuery(text, 'promql'), matchers.join(', ')) }
}

/** Names targets A, B, C … where the document leaves it to its reader. */
export function withRefIds(targets: Target[]): Target[] {
  const free = Array.from('ABCDEFGHIJKLMNOPQRSTUVWXYZ').filter((id) => !targets.some((target) => target.refId === id))
  return targets.map((target) => (target.refId ? target : { ...target, refId: free.shift() ?? 'Z' }))
}

/** Whether a panel shows what another panel of the dashboard has queried. */
function sourceOf(dashboard: Dashboard, panel: Panel): Panel | undefined {
  const uid = typeof panel.datasource === 'object' ? panel.datasource?.uid : panel.datasource
  const id = uid === '-- Dashboard --' ? panel.targets?.[0]?.panelId : undefined
  return id === undefined ? undefined : panelsOf(dashboard).find((one) => one.id === id && one !== panel)
}

/** Worst values take many more evaluations. If a limit rejects them, the plain query may still fit. */
async function answerWithinLimits(question: Question, signal: AbortSignal): Promise<Answer> {
  try {
    return await answerOf(question, signal)
  } catch (error) {
    const { panel, range, stepS } = question
    const isCostly = worstOf(panel, range, stepS) !== undefined || showsExtremes(panel, question, stepS)
    if (!(error instanceof ApiError) || error.status === 0 || !isCostly) throw error
    const plain = await answerOf({ ...question, panel: { ...panel, trefoilValue: null } }, signal)
    return { ...plain, note: `The chart may skip peaks and outages, because their query failed: ${error.message}` }
  }
}

async function ask(
  dashboard: Dashboard,
  panel: Panel,
  shown: Panel,
  values: Values,
  range: TimeRange,
  signal: AbortSignal,
  points: number | undefined,
): Promise<{ answers: (Answer & { silent: SilentQuery[] })[]; stepS: number }> {
  const targets = withRefIds(panel.targets ?? []).filter((target) => !target.hide && targetText(target))
  const tables = targets.filter((target) => target.format === 'table').length
  const answers = await Promise.all(
    targets.map(async (target) => {
      const query = await queryOf(dashboard, panel, target, values)
      const question: Question = {
        ...query,
        panel: shown,
        target,
        legend: interpolate(target.legendFormat ?? '', values, 'glob'),
        range,
        zone: route.zone,
        ...stepOf(panel, target, query.signal, range, values, points),
        // Grafana takes the minimum step of a query for its scrape interval.
        scrapeS: intervalSeconds(target.interval, values),
        isNumbered: tables > 1,
      }
      const answer = await answerWithinLimits(question, signal)
      const { text, stepS } = answer.evaluated ?? question
      const silent: SilentQuery = {
        language: question.signal === 'logs' ? 'logql' : 'promql',
        query: withIntervals(text, stepS, (range.endMs - range.startMs) / 1000),
      }
      const isSilent =
        question.signal !== 'traces' && endsEarly(answer.frames, Math.min(range.endMs, Date.now()), stepS)
      return { ...answer, stepS, silent: isSilent ? [silent] : [] }
    }),
  )
  return { answers, stepS: Math.max(0, ...answers.map(({ stepS }) => stepS)) || defaultStep(panel, range, points) }
}

export async function fetchPanel(
  dashboard: Dashboard,
  panel: Panel,
  dashboardValues: Values,
  dashboardRange: TimeRange,
  signal: AbortSignal,
  points?: number,
): Promise<PanelData> {
  const source = sourceOf(dashboard, panel)
  const queried = source ? modernized(source) : panel
  const range = panelRange(source?.timeFrom || source?.timeShift ? source : panel, dashboardRange, dashboardValues)
  const values = withBuiltIns(dashboardValues, dashboard, range, route.zone)
  const context = { fill: (text: string) => interpolate(text, values, 'glob'), zone: route.zone }
  const inherited = source && panel.targets?.[0]?.withTransforms ? (queried.transformations ?? []) : []
  const transformations = [...inherited, ...(panel.transformations ?? [])]
  const { answers, stepS } = await ask(dashboard, queried, { ...panel, transformations }, values, range, signal, points)
  const { frames, skipped } = transformed(
    answers.flatMap((answer) => answer.frames),
    transformations,
    context,
  )
  const notes = new Set(answers.flatMap(({ note }) => note ?? []))
  if (skipped.length > 0) notes.add(`Transformations that were not applied: ${skipped.join(', ')}`)
  if (frames.length === 0 && answers.some((answer) => answer.frames.length > 0))
    notes.add('The queries have data, but the transformations leave none. A field that they name may be missing.')
  for (const note of comparisonNotes({ ...panel, transformations })) notes.add(note)
  if (queried.targets?.some((target) => !target.hide && sourceTypeOf(dashboard, target.datasource) === '__expr__'))
    notes.add('Expressions over other queries are not supported.')
  return {
    frames: withSettings(frames, panel, context),
    lines: answers.flatMap((answer) => answer.lines),
    stepS,
    range,
    silent: answers.flatMap((answer) => answer.silent),
    notes: [...notes],
    warnings: warningsOf(signal),
  }
}
