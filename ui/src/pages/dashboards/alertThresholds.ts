// A built-in dashboard draws the thresholds that the user has given its alerts.

import type { OfferedAlert } from '../../api/integrations'
import type { Dashboard, FieldSettings } from './model'

export function withAlertThresholds(dashboard: Dashboard, alerts: OfferedAlert[]): Dashboard {
  const changed = alerts.filter(({ threshold }) => threshold?.value !== threshold?.default)
  if (changed.length === 0) return dashboard
  // Thresholds stand in defaults and in overrides.
  return JSON.parse(JSON.stringify(dashboard), (_, part: FieldSettings['thresholds'] | null) => {
    const value = changed.find(({ name }) => name === part?.trefoilAlert)?.threshold?.value
    if (value === undefined) return part
    return { ...part, steps: part?.steps?.map((step) => (step.value === null ? step : { ...step, value })) }
  }) as Dashboard
}
