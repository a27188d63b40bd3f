// Messages in lines: when one was logged for the first time, and by which version.

import { constantOf } from '../language/template'
import { quoted } from '../language/tokens'
import type { TimeRange } from '../state/time'
import { fetchLines, type Line } from './loki'
import type { Deployment } from './server'

/** Shorter texts stand in many lines that say something else. */
const CONSTANT_CHARS_MIN = 6

/** The first line of a selector with a template, in a range; undefined if there is none, or if its text cannot be searched for. */
export async function fetchFirstLine(
  selector: string,
  template: string,
  range: TimeRange,
  signal: AbortSignal,
): Promise<Line | undefined> {
  const constant = constantOf(template)
  if (constant.length < CONSTANT_CHARS_MIN) return undefined
  const query = `${selector} |= ${quoted(constant)}`
  return (await fetchLines(query, range, { limit: 1, forward: true, signal })).lines[0]
}

/** Lines that would have come before if a message were an old one, so that its absence is no chance. */
const MISSED_MIN = 5

/** Whether a message began in `range`, of which `count` lines were seen since `firstMs`. */
export function isNew(firstMs: number, count: number, range: TimeRange): boolean {
  const [before, since] = [firstMs - range.startMs, Math.max(1000, range.endMs - firstMs)]
  return (count / since) * before >= MISSED_MIN
}

const VERSION_NAMES = ['service_version', 'version', 'app_version']

/** Version of the program that wrote a line: what the line says, or the one that was deployed last before it. */
export function versionOf(line: Line, list: Deployment[]): string {
  const all: Record<string, string> = { ...line.labels, ...line.metadata }
  const named = VERSION_NAMES.map((name) => all[name]).find(Boolean)
  const deployed = list.findLast((one) => one.service === all.service_name && one.timeMs <= line.ms)
  return named ?? deployed?.version ?? ''
}
