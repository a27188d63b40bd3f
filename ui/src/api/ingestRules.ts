// Rules that drop or change data before it is stored, and the preview of their effect.

import type { SignalName } from '../language/resource'
import { getJson } from './client'
import type { Labels } from './series'

export interface IngestRule {
  name: string
  signal: SignalName
  selector: string
  action: string
  description?: string
  disabled?: boolean
  rate?: number
}

export interface IngestRules {
  /** A change that names an outdated version fails with status 412. */
  version: number
  rules: IngestRule[]
  /** These are read-only and run first. */
  file_rules: IngestRule[]
  yaml: Record<'rules' | 'file_rules', string[]>
  updated_at: string | null
  updated_by: string
  /** Why the stored rules cannot be applied. */
  error?: string
}

export interface ExampleRow {
  labels: Labels
  text: string
  metadata: Labels
}

/** A query of a dashboard, a rule or an SLO. */
export interface Dependent {
  kind: 'dashboard' | 'alerting_rule' | 'recording_rule' | 'slo'
  name: string
  /** The document of a dashboard, or the namespace of a rule. */
  location: string
  /** The panel or the rule group. */
  part: string
  query: string
  effect: string
  reason: string
}

type Amount = Record<'rows' | 'bytes' | 'streams', number>

export interface Preview {
  signal: SignalName
  /** Whether the numbers are estimated from the share `read_share` of the data. */
  sampled: boolean
  read_share: number
  before: Amount
  after: Amount
  /** Negative if the rule adds data. */
  saved: Amount
  changed_rows: number
  examples: { before: ExampleRow; after: ExampleRow | null }[]
  collisions: { series: number; examples: { into: Labels; count: number; from: Labels[] }[] }
  dependents: {
    checked_queries: number
    affected_queries: number
    unanalyzed_queries: number
    affected: Dependent[]
    unanalyzed: Dependent[]
  }
  warnings: string[]
}

const PATH = 'trefoil/api/v1/ingest_rules'
const pathOf = (name: string) => `${PATH}/${encodeURIComponent(name)}`
const withYaml = (method: string, body: string) => ({ method, body, headers: { 'Content-Type': 'application/yaml' } })

export const fetchIngestRules = (signal?: AbortSignal) => getJson<IngestRules>(PATH, {}, { signal })

export const addIngestRule = (text: string, mayCollide: boolean) =>
  getJson<IngestRules>(PATH, { allow_collisions: String(mayCollide) }, withYaml('POST', text))

export const replaceIngestRule = (name: string, text: string, version: number, mayCollide: boolean) =>
  getJson<IngestRules>(pathOf(name), { version, allow_collisions: String(mayCollide) }, withYaml('PUT', text))

export const replaceIngestRules = (rules: IngestRule[], version: number) =>
  getJson<IngestRules>(PATH, { version }, withYaml('PUT', JSON.stringify({ rules })))

export const deleteIngestRule = (name: string, version: number) =>
  getJson<IngestRules>(pathOf(name), { version }, { method: 'DELETE' })

/** What a rule would have done to the last 24 hours. */
export const previewIngestRule = (text: string, signal?: AbortSignal) =>
  getJson<Preview>('trefoil/api/v1/ingest_preview', {}, { ...withYaml('POST', text), signal })
