// The parts of a dashboard's view that are in its URL, besides the range and the variables.

import { go, route } from '../../state/route.svelte'

/** Rows that the reader has opened or closed, the open tabs, and hidden annotations. */
type KeyList = 'toggled' | 'tab' | 'hide'

export const isListed = (list: KeyList, key: string): boolean => route.all(list).includes(key)

export function toggleListed(list: KeyList, key: string): void {
  const others = route.all(list).filter((one) => one !== key)
  go({ [list]: isListed(list, key) ? others : [...others, key] }, { replace: true })
}

export const openTab = (key: string, siblings: string[]): void =>
  go({ tab: [...route.all('tab').filter((one) => !siblings.includes(one)), key] })

/** Key of the panel in full view; empty without one. */
export const fullPanel = (): string => route.get('panel')

export const showFull = (key: string | null): void => go({ panel: key })

/** Keys of the series that the reader has chosen in the legend of a panel. */
export const isolatedSeries = (panel: string): string[] => route.all(`series ${panel}`)

export const isolateSeries = (panel: string, series: string[]): void =>
  go({ [`series ${panel}`]: series }, { replace: true })
