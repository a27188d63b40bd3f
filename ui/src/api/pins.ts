// Data that is kept beyond its retention.

import type { TimeRange } from '../state/time'
import { getJson, send } from './client'

/** `logs`, `metrics` and `traces` are queries, and select the whole streams or series that they read. */
export type PinSelection = TimeRange &
  Partial<Record<'services' | 'logs' | 'metrics' | 'traces' | 'traceIds', string[]>>

export interface Pin extends PinSelection {
  id: string
  note: string
  author: string
  /** The name of the alert that created the pin, or empty. */
  alert: string
  expiresMs: number
  /** An estimate of the size before compression. */
  bytes: number
  /** Whether a limit excluded some of the alert's data. */
  truncated: boolean
}

export interface Pins {
  enabled: boolean
  maxBytes: number
  usedBytes: number
  maxAgeMs: number
  pins: Pin[]
}

const PATH = 'trefoil/api/v1/pins'
const post = (body: object) => ({
  method: 'POST',
  headers: { 'Content-Type': 'application/json' },
  body: JSON.stringify(body),
})

export const fetchPins = (signal?: AbortSignal) => getJson<Pins>(PATH, {}, { signal })

/** The pin that would be created, with its size and its latest expiry. */
export const estimatePin = (selection: PinSelection, signal?: AbortSignal) =>
  getJson<Pin>(PATH, { dry_run: 'true' }, { ...post(selection), signal })

export const createPin = (selection: PinSelection, note: string, expiresMs: number | undefined) =>
  send(PATH, {}, post({ ...selection, note, expiresMs }))

export const deletePin = (id: string) => send(`${PATH}/${encodeURIComponent(id)}`, {}, { method: 'DELETE' })
