// Differences between two versions of a dashboard, in words.

import { panelsOf, variablesOf, type Dashboard, type Panel } from './model'

const ROWS_MAX = 20

const equal = (a: unknown, b: unknown) => JSON.stringify(a) === JSON.stringify(b)
const titleOf = (panel: Panel) => `“${panel.title || panel.type}”`

/** Parts of a panel by what people call them. */
const PARTS: [name: string, of: (panel: Panel) => unknown][] = [
  ['title', (panel) => panel.title ?? ''],
  ['kind', (panel) => panel.type],
  ['queries', (panel) => panel.targets ?? []],
  ['place', (panel) => panel.gridPos],
  ['look', (panel) => [panel.options, panel.fieldConfig]],
  ['transformations', (panel) => panel.transformations ?? []],
]

export function changesBetween(before: Dashboard, after: Dashboard): string[] {
  const changes: string[] = []
  if (before.title !== after.title) changes.push(`Title: ${before.title ?? ''} → ${after.title ?? ''}`)
  const [old, present] = [panelsOf(before), panelsOf(after)]
  const find = (panels: Panel[], panel: Panel) =>
    panels.find((one) => (panel.id === undefined ? one.title === panel.title : one.id === panel.id))
  for (const panel of present) {
    const last = find(old, panel)
    if (!last) {
      changes.push(`${titleOf(panel)} was added`)
      continue
    }
    const parts = PARTS.filter(([, of]) => !equal(of(last), of(panel))).map(([name]) => name)
    if (parts.length > 0) changes.push(`${titleOf(panel)}: ${parts.join(', ')}`)
  }
  for (const panel of old) if (!find(present, panel)) changes.push(`${titleOf(panel)} was removed`)
  if (!equal(variablesOf(before), variablesOf(after))) changes.push('Variables')
  if (
    !equal(
      [before.tags, before.folder, before.time, before.refresh, before.links, before.annotations],
      [after.tags, after.folder, after.time, after.refresh, after.links, after.annotations],
    )
  )
    changes.push('Settings')
  return changes.length > ROWS_MAX
    ? [...changes.slice(0, ROWS_MAX), `and ${changes.length - ROWS_MAX} more changes`]
    : changes
}
