// Dashboards to which the links of another lead.

import { documentName } from '../../state/documentName'
import { panelsOf, type Dashboard, type Link } from './model'

export interface StoredDashboard {
  name: string
  title: string
  uid?: string
}

/** Uid and name of the dashboard in an address of Grafana. */
const DASHBOARD_PATH = /^\/?(?:d|dashboard\/(?:db|script))\/([^/]+)(?:\/([^/]*))?$/

/** The dashboard that is stored here for an address of Grafana. */
export function dashboardAt(path: string, dashboards: StoredDashboard[]): StoredDashboard | undefined {
  const [, uid, slug] = DASHBOARD_PATH.exec(path) ?? []
  if (uid === undefined) return undefined
  const wanted = documentName(slug || uid)
  return (
    dashboards.find((one) => one.uid === uid || one.name === uid) ??
    dashboards.find((one) => documentName(one.title) === wanted)
  )
}

/** Names of the dashboards to which a dashboard leads, but which are not here. */
export function missingDashboards(dashboard: Dashboard, dashboards: StoredDashboard[]): string[] {
  const links = [
    ...(dashboard.links ?? []).filter(({ type }) => type !== 'dashboards'),
    ...panelsOf(dashboard).flatMap(({ links: own, fieldConfig }) => [
      ...(own ?? []),
      ...(fieldConfig?.defaults?.links ?? []),
      ...(fieldConfig?.overrides ?? []).flatMap(({ properties }) =>
        properties.flatMap(({ id, value }) => (id === 'links' && Array.isArray(value) ? (value as Link[]) : [])),
      ),
    ]),
  ]
  const names = links.flatMap(({ url = '' }) => {
    const [path = ''] = url.trim().split('?', 1)
    const [, uid, slug] = DASHBOARD_PATH.exec(path) ?? []
    // A variable may name any dashboard.
    return uid === undefined || uid.includes('$') || dashboardAt(path, dashboards) ? [] : [slug || uid]
  })
  return [...new Set(names)]
}
