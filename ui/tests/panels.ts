// Dashboards for scenes, and what their panels show.

import type { Locator, Page } from 'playwright-core'
import { expect } from 'vitest'

/** Stores the dashboard `d` with panels of full width, and returns its URL. */
export async function saveDashboard(url: string, panels: object[], more: object = {}): Promise<string> {
  const placed = panels.map((panel, at) => ({ gridPos: { x: 0, y: 5 * at, w: 24, h: 5 }, ...panel }))
  const body = JSON.stringify({ title: 'Test', panels: placed, ...more })
  expect((await fetch(`${url}/trefoil/api/v1/documents/dashboard/d`, { method: 'PUT', body })).ok).toBe(true)
  return `${url}/ui/dashboards?dashboard=d`
}

export const stat = (title: string, target: object, calculation = 'lastNotNull') => ({
  type: 'stat',
  title,
  targets: [target],
  options: { reduceOptions: { calcs: [calculation] }, graphMode: 'none' },
})

export const panelOf = (page: Page, name: string): Locator => page.getByRole('region', { name, exact: true })

export const statText = (page: Page, name: string): Promise<string> => panelOf(page, name).locator('strong').innerText()
