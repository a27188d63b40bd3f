// Fetches the metrics, fields and values of the present range for the builder's lists.

import { logFields, searchLogValues } from '../../api/logValues'
import { fetchDetectedLabels, fetchFields } from '../../api/loki'
import { fetchMetadata, fetchMetricLabels, fetchMetricLabelValues } from '../../api/prometheus'
import { searchSpanValues } from '../../api/spanValues'
import { fetchTags } from '../../api/tempoTags'
import { familyOf, metadataOf, type MetricCatalog } from '../../language/builder/choices'
import { linesQuery, LOG_FIELD, streamSelector } from '../../language/builder/logql'
import type { Field, QueryModel } from '../../language/builder/model'
import { metricSelector } from '../../language/builder/promql'
import { attributeField, SPAN_FIELD, spansetText } from '../../language/builder/traceql'
import { byInterest, metricKind, type MetricKind } from '../../language/promql'
import { containingRegex } from '../../language/tokens'
import { route } from '../../state/route.svelte'
import { shortCount } from '../../state/units'

export interface Entry {
  value: string
  label: string
  detail?: string | undefined
}

export interface FieldEntry extends Entry {
  origin: Field['origin']
  parser?: string | undefined
  /** Undefined where the type is not known. */
  isNumeric?: boolean
  /** The function that makes a number of a value such as `52ms` or `3KB`. */
  conversion?: string
}

/** The variables of a dashboard. */
export interface Variables {
  list: { name: string; isMulti: boolean }[]
  /** Puts their present values into a query. */
  fill: (text: string) => string
}

/** Most entries that a list shows. Lookups ask for one more, which tells that the list is cut. */
export const ENTRIES_MAX = 50

const FIRST_LOG_FIELDS = ['service_name', 'detected_level']
const FIRST_SPAN_FIELDS = ['resource.service.name', 'name', 'status', 'kind', 'duration']

export const fieldLabel = (name: string): string => (name === '' ? 'line' : name === 'detected_level' ? 'level' : name)

export async function fetchCatalog(signal: AbortSignal): Promise<MetricCatalog> {
  const [names, metadata] = await Promise.all([
    fetchMetricLabelValues('__name__', route.range, undefined, signal),
    fetchMetadata(signal),
  ])
  return { names, metadata }
}

/** The buckets of a classic histogram stand for all of it. */
export async function metricEntries(signal: AbortSignal): Promise<(Entry & { kind: MetricKind })[]> {
  const catalog = await fetchCatalog(signal)
  const known = new Set(catalog.names)
  return byInterest(catalog.names)
    .filter((name) => !/_(sum|count)$/.test(name) || !known.has(`${familyOf(name)}_bucket`))
    .map((name) => {
      const kind = metricKind(name, metadataOf(name, catalog)?.type)
      return { value: name, label: name.replace(/_bucket$/, ''), detail: kind === 'unknown' ? '' : kind, kind }
    })
}

async function logFieldEntries(selector: string, signal: AbortSignal): Promise<FieldEntry[]> {
  const [labels, detected] = await Promise.all([
    fetchDetectedLabels(selector, route.range, signal),
    fetchFields(selector, route.range, signal),
  ])
  const rank = (name: string) => FIRST_LOG_FIELDS.indexOf(name) + 1 || FIRST_LOG_FIELDS.length + 1
  return logFields(labels, detected)
    .sort((a, b) => rank(a.name) - rank(b.name))
    .map(({ name, origin, parser, type }) => ({
      value: name,
      label: fieldLabel(name),
      detail: parser ? 'parsed' : origin,
      origin,
      parser,
      isNumeric: ['int', 'float', 'duration', 'bytes'].includes(type),
      ...((type === 'duration' || type === 'bytes') && { conversion: type }),
    }))
}

export async function fieldEntries(
  model: QueryModel,
  fill: Variables['fill'],
  signal: AbortSignal,
): Promise<FieldEntry[]> {
  const entry = (name: string): FieldEntry => ({ value: name, label: name, origin: 'label' })
  if (model.language === 'logql') return logFieldEntries(fill(streamSelector(model)), signal)
  if (model.language === 'promql') {
    const names = await fetchMetricLabels(route.range, metricSelector(model.metric, []), signal)
    return names.filter((name) => name !== '__name__' && name !== 'le').map(entry)
  }
  const scopes = (await fetchTags(route.range, signal)).filter(({ name }) => name !== 'intrinsic')
  const attributes = scopes.flatMap(({ name, tags }) => tags.map((tag) => attributeField(name, tag)))
  const first = FIRST_SPAN_FIELDS.map((name) => ({ ...entry(name), isNumeric: name === 'duration' }))
  return [...first, ...attributes.filter((name) => !FIRST_SPAN_FIELDS.includes(name)).map(entry)]
}

/** A field that the list lacks, because it is rare or has not arrived yet. */
export function typedField({ language, parser }: QueryModel, name: string): FieldEntry | undefined {
  const entry = { value: name, label: `Use “${name}”` }
  if (language === 'logql') return LOG_FIELD.test(name) ? { ...entry, origin: parser ? 'line' : 'metadata' } : undefined
  return language === 'promql' || SPAN_FIELD.test(name) ? { ...entry, origin: 'label' } : undefined
}

/** The values of a field that contain `wanted`, among the rows that the model selects. */
export async function valueEntries(
  model: QueryModel,
  { name, origin }: Field,
  { wanted, fill }: { wanted: string; fill: Variables['fill'] },
  signal: AbortSignal,
): Promise<Entry[]> {
  const search = { wanted, range: route.range, limit: ENTRIES_MAX + 1 }
  if (origin === 'text') return []
  if (model.language === 'logql') {
    const found = await searchLogValues(fill(linesQuery(model)), { name, origin }, search, signal)
    return found.map(({ value, count }) => ({ value, label: value, detail: shortCount(count) }))
  }
  if (model.language === 'traceql') {
    const found = await searchSpanValues(fill(spansetText(model)), name, search, signal)
    return found.map(({ value, literal, count }) => ({ value: literal, label: value, detail: shortCount(count) }))
  }
  const matching = { name, origin, operator: '=~' as const, values: [containingRegex(wanted)] }
  const selector = fill(metricSelector(model.metric, wanted ? [...model.filters, matching] : model.filters))
  const values = await fetchMetricLabelValues(name, route.range, selector, signal, search.limit)
  return values.map((value) => ({ value, label: value }))
}
