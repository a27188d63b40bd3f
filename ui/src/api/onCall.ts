// On-call schedules and acknowledgements.

import { getJson, send, url } from './client'

export interface Shift {
  person: string
  start: string
  end: string
  /** Id of the override that puts this person on call; empty for a regular shift. */
  cover: string
}

export interface Schedule {
  name: string
  people: string[]
  /** In order, from now on. */
  shifts: Shift[]
}

const PATH = 'trefoil/api/v1/on-call'
const pathOf = (schedule: string) => `${PATH}/${encodeURIComponent(schedule)}`

export const fetchOnCall = async (signal?: AbortSignal) =>
  (await getJson<{ schedules: Schedule[] }>(PATH, {}, { signal })).schedules

/** Adds an override. */
export const addCover = (schedule: string, cover: { person: string; start: string; end: string }) =>
  send(
    `${pathOf(schedule)}/overrides`,
    {},
    { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(cover) },
  )

export const deleteCover = (schedule: string, id: string) =>
  send(`${pathOf(schedule)}/overrides/${encodeURIComponent(id)}`, {}, { method: 'DELETE' })

/** Address for calendar programs. */
export const calendarUrl = (schedule: string) => location.origin + url(`${pathOf(schedule)}/calendar`)

/** Imports overrides from a calendar, and returns the number of shifts. */
export const importCalendar = async (schedule: string, body: ArrayBuffer) =>
  (await getJson<{ shifts: number }>(`${pathOf(schedule)}/calendar`, {}, { method: 'PUT', body })).shifts

const ACKNOWLEDGEMENTS = 'trefoil/api/v1/acknowledgements'

/** Notes that somebody takes care of the alerts with these fingerprints. */
export const acknowledge = (alerts: string[], by: string) =>
  send(ACKNOWLEDGEMENTS, {}, { method: 'POST', body: JSON.stringify({ alerts, by }) })

export const unacknowledge = (alerts: string[]) =>
  send(ACKNOWLEDGEMENTS, {}, { method: 'DELETE', body: JSON.stringify({ alerts }) })
