// The matchers of new silences, and the times of silences in words.

import type { Repetition, Silence, SilenceMatcher } from '../../api/alerts'
import type { Labels } from '../../api/series'
import { escapedRegex } from '../../language/tokens'
import { dateTimeText } from '../../state/time'
import type { Zone } from '../../state/zone'

/** `Each sunday from 22:00 to 06:00 (Europe/Berlin)` */
export function repetitionText({ weekdays = [], startTime, endTime, location }: Repetition): string {
  const isDaily = weekdays.length === 0 || weekdays.length === 7
  const days = isDaily ? 'day' : weekdays.map((day) => day.replace(':', ' to ')).join(', ')
  return `Each ${days} from ${startTime} to ${endTime} (${location || 'UTC'})`
}

/** When the present silence ends. */
export const endOf = ({ endsAt, occurrence }: Silence): number => Date.parse(occurrence?.endsAt ?? endsAt)

/** When it is in force. */
export function timesText(silence: Silence, zone: Zone): string {
  const { repeats, occurrence, status } = silence
  const end = dateTimeText(endOf(silence), zone)
  if (repeats && occurrence && status.state === 'pending')
    return `${repetitionText(repeats)}, next ${dateTimeText(Date.parse(occurrence.startsAt), zone)}`
  return repeats ? `${repetitionText(repeats)}, active until ${end}` : end
}

/** Alerts that a silence lists by their values. The matchers of more would be unreadable. */
const LISTED_MAX = 50

export const equalMatchers = (labels: Labels): SilenceMatcher[] =>
  Object.entries(labels).map(([name, value]) => ({ name, value, isRegex: false, isEqual: true }))

/**
 * Matchers for the alerts with these labels: the values that they share, and a list of those in which they differ.
 * Undefined if they are too many to list, and share nothing but the labels of their `rule`.
 */
export function matchersFor(alerts: Labels[], rule: Labels = {}): SilenceMatcher[] | undefined {
  const matchers = [...new Set(alerts.flatMap(Object.keys))].map((name) => {
    const values = [...new Set(alerts.map((labels) => labels[name] ?? ''))].toSorted()
    const isRegex = values.length > 1
    return { name, value: (isRegex ? values.map(escapedRegex) : values).join('|'), isRegex, isEqual: true }
  })
  if (alerts.length <= LISTED_MAX) return matchers
  const shared = matchers.filter(({ isRegex }) => !isRegex)
  return shared.some(({ name }) => !(name in rule)) ? shared : undefined
}
