// The time of the newest data, at any age.

import type { SignalName } from '../language/resource'
import { getJson } from './client'

/** Unix milliseconds of the newest line, sample or span; null without any. An empty selector stands for all. */
export async function fetchNewestMs(kind: SignalName, selector: string, signal?: AbortSignal): Promise<number | null> {
  const params = { signal: kind, selector }
  return (await getJson<{ timeMs: number | null }>('trefoil/api/v1/newest', params, { signal })).timeMs
}
