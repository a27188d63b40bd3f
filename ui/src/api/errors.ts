// Exceptions of logs and spans, in groups of the same type and top frames.

import type { TimeRange } from '../state/time'
import { getJson, send } from './client'

/** `regressed`: the error occurred again after it was resolved. */
export type ErrorState = 'unresolved' | 'resolved' | 'ignored' | 'regressed'

export interface ErrorGroup {
  id: string
  /** The groups that were merged into this one, the target first. */
  mergedIds?: string[]
  service: string
  place: Partial<Record<'namespace' | 'service_namespace' | 'cluster' | 'environment', string>>
  /** The service with the parts of its place that set it apart from its namesakes, as in `api (staging)`. */
  displayName: string
  type: string
  message: string
  language?: string | null
  topFrame?: string | null
  /** The database or message broker whose client has raised it, such as `postgresql`. */
  system?: string
  state: ErrorState
  isNew: boolean
  firstSeenMs: number
  lastSeenMs: number
  firstVersion?: string | null
  lastVersion?: string | null
  count: number
  users: number
  histogram: { startMs: number; stepMs: number; values: number[] }
  traceId?: string | null
  /** Finds the occurrences; its language is `logql` or `traceql`. */
  query: { language: string; text: string }
}

export interface Frame {
  function: string
  file?: string | null
  line?: number | null
  isLibrary: boolean
}

export interface Occurrence {
  timeMs: number
  message: string
  traceId?: string | null
  instance?: string | null
  user?: string | null
}

export interface ErrorDetail extends ErrorGroup {
  /** Selects the log streams of the service, without those of its namesakes. */
  logSelector?: string
  stackTrace: string
  /** The innermost first. */
  frames: Frame[]
  causes: { type: string; message: string; frames: Frame[] }[]
  versions: { value: string; count: number }[]
  occurrences: Occurrence[]
  notes?: string[]
}

export interface ErrorList {
  errors: ErrorGroup[]
  /** Say what is approximate or missing. */
  notes: string[]
  /** Start of the time that was read, if there was no time for the whole range. The same request then gets further. */
  coveredSinceMs?: number
}

/** An empty text does not filter. */
export type ErrorFilter = Partial<
  Record<'service' | 'environment' | 'namespace' | 'cluster' | 'search' | 'state', string>
>

/** Expression of alerting rules that has a series for each new or regressed error. */
export const NEW_ERRORS = 'trefoil_new_errors'

const PATH = 'trefoil/api/v1/errors'
const pathOf = (id: string) => `${PATH}/${encodeURIComponent(id)}`

const paramsOf = (range: TimeRange, filter: ErrorFilter) => ({
  start: new Date(range.startMs).toISOString(),
  end: new Date(range.endMs).toISOString(),
  ...Object.fromEntries(Object.entries(filter).filter(([, value]) => value)),
})

export const fetchErrors = (range: TimeRange, filter: ErrorFilter, signal?: AbortSignal) =>
  getJson<ErrorList>(PATH, paramsOf(range, filter), { signal })

export const fetchError = (id: string, range: TimeRange, service: string, signal?: AbortSignal) =>
  getJson<ErrorDetail>(pathOf(id), paramsOf(range, { service }), { signal })

export const setErrorState = (id: string, state: Exclude<ErrorState, 'regressed'>) =>
  send(
    `${pathOf(id)}/state`,
    {},
    { method: 'PUT', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify({ state }) },
  )

export const mergeErrors = (target: string, ids: string[]) =>
  send(
    `${pathOf(target)}/merge`,
    {},
    { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify({ ids }) },
  )

/** Separates all groups that are merged with `id`. */
export const unmergeErrors = (id: string) => send(`${pathOf(id)}/merge`, {}, { method: 'DELETE' })

/** Appends the server's warning about a change of marks, if it has sent one, to `message`. */
export const withWarning = (message: string, response: Response) =>
  `${message} ${response.headers.get('Warning')?.split('"')[1] ?? ''}`.trim()
