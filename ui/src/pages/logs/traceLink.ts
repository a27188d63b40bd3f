// The way from a line to its trace.

import { traceOf } from '../../api/lineFields'
import type { Line } from '../../api/loki'
import { href } from '../../state/route.svelte'

const MARGIN_MS = 60_000

/** Undefined for a line that names no trace. */
export function traceLink(line: Line): string | undefined {
  const trace = traceOf(line)
  const times = { from: Math.round(line.ms - MARGIN_MS), to: Math.round(line.ms + MARGIN_MS) }
  return trace && href('traces', { id: trace.traceId, span: trace.spanId, ...times })
}
