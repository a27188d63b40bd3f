// The words, times and chart of a finding.

import type { Finding, FindingChart, FindingKind, Report } from '../api/findings'
import type { TimeRange } from '../state/time'
import { bytesText, percentText, secondsText, shortCount, threeDigits } from '../state/units'
import { momentText, perSecondText } from './figures'

export const KIND_TITLES: Record<FindingKind, string> = {
  errors: 'Errors',
  latency: 'Latency',
  network: 'Network',
  unreachable: 'Unreachable',
  retries: 'Retries',
  queue_lag: 'Queue lag',
  restarts: 'Restarts',
  oom_kills: 'OOM kills',
  saturation: 'Saturation',
  traffic_drop: 'Traffic drop',
  traffic_surge: 'Traffic surge',
  silence: 'No data',
  new_errors: 'New errors',
  missing_operation: 'Missing operation',
}

export const CHART_FORMATS: Record<FindingChart['unit'], (value: number) => string> = {
  share: percentText,
  seconds: secondsText,
  per_second: perSecondText,
  bytes: bytesText,
  cores: threeDigits,
  number: shortCount,
}

/** The steps that have a value, with Unix seconds. Rare requests leave most steps empty, and lone points are invisible. */
export function chartPoints({ startMs, stepMs, values }: FindingChart): { times: number[]; values: number[] } {
  return {
    times: values.flatMap((value, at) => (value === null ? [] : (startMs + (at + 0.5) * stepMs) / 1000)),
    values: values.filter((value) => value !== null),
  }
}

/** `Ongoing since 12:23 (14 min)`, or `Ended: from 12:23 to 12:28 (5 min)`. */
export function timesText({ startMs, endMs, occurrences }: Finding, range: TimeRange): string {
  const isOlder = startMs <= range.startMs
  const start = isOlder ? `before ${momentText(range.startMs)}` : momentText(startMs)
  const minutes = Math.max(1, Math.round(((endMs ?? range.endMs) - startMs) / 60_000))
  const times = endMs === null ? `Ongoing since ${start}` : `Ended: from ${start} to ${momentText(endMs)}`
  const length = isOlder ? '' : ` (${secondsText(minutes * 60)})`
  return times + length + (occurrences > 1 ? `, ${occurrences} times in this range` : '')
}

/** Time that a chart shows before an onset, as a share of the range. */
const BASELINE_SHARE = 0.1

/** The time axis of all charts of a report: its range, and more where a finding began too early for its baseline to be seen. */
export function chartRangeOf({ findings, scope: { range } }: Report): TimeRange {
  const baselineMs = BASELINE_SHARE * (range.endMs - range.startMs)
  const starts = findings.map(({ startMs, chart }) => Math.max(chart.startMs, startMs - baselineMs))
  return { startMs: Math.min(range.startMs, ...starts), endMs: range.endMs }
}

/** One card for each incident: a finding, with those that are probably part of it. */
export function incidentsOf(findings: Finding[]): { finding: Finding; parts: Finding[] }[] {
  const ids = new Set(findings.map(({ id }) => id))
  const cards = findings.filter(({ partOf }) => !partOf || !ids.has(partOf))
  return cards.map((finding) => ({ finding, parts: findings.filter(({ partOf }) => partOf === finding.id) }))
}
