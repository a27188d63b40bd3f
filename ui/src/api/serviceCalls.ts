// Requests between services.

import type { TimeRange } from '../state/time'
import { getList } from './client'
import { API, nanoseconds } from './server'

export interface ServiceCalls {
  client: string
  server: string
  requestsPerSecond: number
  failuresPerSecond: number
  connectionType: string
  /** The TraceQL condition on the spans that call the server, if it is a database. */
  callSelector?: string
  /** Only in the calls of one service. */
  p95Seconds?: number
  /** The bound of the first bucket, if the percentile lies in it. */
  p95BelowSeconds?: number
  /** The bound of the last bucket, if the percentile lies beyond it. */
  p95AboveSeconds?: number
}

/** Requests from and to a service. If `service` is empty, those between all services, without the costly durations. */
export async function fetchServiceCalls(
  { startMs, endMs }: TimeRange,
  service: string,
  signal?: AbortSignal,
): Promise<ServiceCalls[]> {
  const params = {
    start: nanoseconds(startMs),
    end: nanoseconds(endMs),
    ...(service ? { service } : { durations: 'false' }),
  }
  return (await getList<{ calls: ServiceCalls[] }>(`${API}service-map`, params, signal)).calls
}
