// Integrations: the dashboards and alerts that the server offers for the metrics that it recognises.

import type { RuleDefinition } from './alerts'
import { getJson, send } from './client'
import type { DocumentEntry } from './documents'
import { API } from './server'

export interface Threshold {
  /** The label of its field. */
  title: string
  /** The id of a unit in Grafana. */
  unit: string
  default: number
  value: number
}

export interface OfferedAlert {
  name: string
  title: string
  severity: string
  threshold: Threshold | null
  /** `covered` means that the enabled rule has another expression than the integration. */
  state: 'offered' | 'enabled' | 'covered'
  /** A rule of the user that may report the same problem. */
  similarRule: string | null
  rule: RuleDefinition
}

export interface Integration {
  name: string
  title: string
  /** Names the exporter or SDK from which the metrics come. */
  description: string
  isRecognised: boolean
  /** Whether its alerts read metrics that are computed for all services, and that have no history. */
  isForAllServices: boolean
  /** Name of its dashboard. */
  dashboard: string | null
  alerts: OfferedAlert[]
}

export const INTEGRATION_TAG = 'integration'
/** Namespace of the rules of enabled alerts. */
export const RULE_NAMESPACE = 'integrations'

export const isOfIntegration = ({ name, readOnly }: Pick<DocumentEntry, 'name' | 'readOnly'>): boolean =>
  readOnly === true && name.startsWith('integration-')

export const fetchIntegrations = async (signal?: AbortSignal): Promise<Integration[]> =>
  (await getJson<{ integrations: Integration[] }>(`${API}integrations`, {}, { signal })).integrations

const alertsPath = (integration: string) => `${API}integrations/${encodeURIComponent(integration)}/alerts`
const alertPath = (integration: string, alert: string) => `${alertsPath(integration)}/${encodeURIComponent(alert)}`

/** The alert as it would be with another threshold. */
export const previewAlert = (integration: string, alert: string, threshold: number, signal?: AbortSignal) =>
  getJson<OfferedAlert>(alertPath(integration, alert), { threshold }, { signal })

export interface AlertChoice {
  name: string
  threshold?: number | undefined
}

/** Enables or changes these alerts, and leaves the others alone. With an empty `receiver`, the routes decide. */
export function enableAlerts(
  integration: string,
  alerts: AlertChoice[],
  receiver: string,
  evenIfCovered: boolean,
): Promise<Response> {
  const headers = { 'Content-Type': 'application/json' }
  return send(
    alertsPath(integration),
    {},
    { method: 'PUT', headers, body: JSON.stringify({ alerts, receiver, evenIfCovered }) },
  )
}

export const disableAlert = (integration: string, alert: string) =>
  send(alertPath(integration, alert), {}, { method: 'DELETE' })
