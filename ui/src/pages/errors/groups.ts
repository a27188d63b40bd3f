// Filters, orders and texts of error groups.

import type { ErrorGroup, Frame } from '../../api/errors'

/** Titles of the values of `state` in the address. */
export const STATES = {
  '': 'Unresolved',
  new: 'New',
  regressed: 'Regressed',
  resolved: 'Resolved',
  ignored: 'Ignored',
  all: 'All states',
}

/** A regressed error counts as unresolved. */
export const isOpen = ({ state }: Pick<ErrorGroup, 'state'>): boolean => state === 'unresolved' || state === 'regressed'

export function isShown(group: Pick<ErrorGroup, 'state' | 'isNew'>, wanted: string): boolean {
  if (wanted === '' || wanted === 'unresolved') return isOpen(group)
  return wanted === 'all' || (wanted === 'new' ? group.isNew : group.state === wanted)
}

const descending = (name: string, title: string, key: 'count' | 'users' | 'lastSeenMs' | 'firstSeenMs') => ({
  name,
  title,
  compare: (a: ErrorGroup, b: ErrorGroup) => b[key] - a[key],
})

export const ORDERS = [
  descending('', 'Most frequent', 'count'),
  descending('users', 'Most users', 'users'),
  descending('last', 'Last seen', 'lastSeenMs'),
  descending('first', 'Newest', 'firstSeenMs'),
] as const

/** A group that was made by the pattern of its message has no type. */
export const titleOf = ({ type, message }: ErrorGroup): string => type || message || 'Error without a message'

const HEADLINE_CHARS_MAX = 60

/** The beginning of the message, or the type if there is no message. */
export function headlineOf(group: ErrorGroup): string {
  const line = group.message.trim().split('\n')[0]
  if (!line) return titleOf(group)
  const characters = Array.from(line)
  return characters.length > HEADLINE_CHARS_MAX ? `${characters.slice(0, HEADLINE_CHARS_MAX).join('')}…` : line
}

/** Parameters of the page of the group's service. It is narrowed only if the service has namesakes. */
export function serviceParams(group: Pick<ErrorGroup, 'service' | 'displayName' | 'place'>) {
  const place = group.displayName === group.service ? undefined : group.place
  return {
    name: group.service,
    environment: place?.environment,
    namespace: place?.namespace ?? place?.service_namespace,
  }
}

export const releaseText = ({ firstVersion, lastVersion }: ErrorGroup): string =>
  [...new Set([firstVersion, lastVersion].filter(Boolean))].join(' → ')

export interface FrameRun {
  frames: Frame[]
  isFolded: boolean
}

/**
 * Splits a stack into runs of application frames and of library frames. Several library frames in a row are folded, except for
 * the frame that threw. A stack without application frames stays open.
 */
export function frameRuns(frames: Frame[]): FrameRun[] {
  if (frames.every((frame) => frame.isLibrary)) return [{ frames, isFolded: false }]
  const runs: Frame[][] = []
  frames.forEach((frame, at) => {
    const last = runs.at(-1)
    if (at > 1 && last?.[0]?.isLibrary === frame.isLibrary) last.push(frame)
    else runs.push([frame])
  })
  return runs.map((run) => ({ frames: run, isFolded: run.length > 1 && run.every((frame) => frame.isLibrary) }))
}
