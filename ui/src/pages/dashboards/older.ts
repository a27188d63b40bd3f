// Settings of panels that older versions of Grafana wrote, in the form of the newer ones.

import { stepsOf, type FieldSettings, type Mapping, type Override, type Panel, type Threshold } from './model'

type Old = Record<string, unknown>
const objectOf = (value: unknown): Old => (value && typeof value === 'object' ? (value as Old) : {})
const listOf = (value: unknown): Old[] => (Array.isArray(value) ? (value as Old[]) : [])

const numberOf = (value: unknown): number | null =>
  value === null || value === undefined || value === '' || Number.isNaN(Number(value)) ? null : Number(value)

const byName = (text: unknown): Override['matcher'] => {
  const name = String(text ?? '')
  return /^\/.*\/[a-z]*$/.test(name) ? { id: 'byRegexp', options: name } : { id: 'byName', options: name }
}

/** Mappings with numbers as types: 1 is a value, 2 a range. Texts that are numbers have the colour of their threshold. */
function mappingOf(old: Old, steps: Threshold[] = []): Mapping {
  const text = old.text === undefined ? undefined : String(old.text)
  const number = parseFloat(text ?? '')
  const color = Number.isNaN(number)
    ? undefined
    : steps.findLast(({ value }, at) => at === 0 || number >= Number(value))
  const result = { text, ...(color && { color: color.color }) }
  const isNull = [old.value, old.from, old.to].includes('null')
  if (isNull) return { type: 'special', options: { match: 'null', result } }
  const [from, to] = [numberOf(old.from), numberOf(old.to)]
  // Old editors saved rows that nobody filled in. As a range without bounds, one would replace every number.
  return (old.type === 2 || old.value === undefined) && (from ?? to) !== null
    ? { type: 'range', options: { from, to, result } }
    : { type: 'value', options: old.value === undefined ? {} : { [String(old.value)]: result } }
}

const withMappings = (settings: FieldSettings): FieldSettings =>
  settings.mappings?.some((one) => typeof one.type === 'number')
    ? {
        ...settings,
        mappings: settings.mappings.map((one) => mappingOf(one as unknown as Old, stepsOf(settings))),
      }
    : settings

const CALCULATIONS: Record<string, string> = {
  current: 'lastNotNull',
  avg: 'mean',
  total: 'sum',
  min: 'min',
  max: 'max',
}

function graphOverrides(panel: Panel, rightUnit: string | undefined): Override[] {
  const colours = Object.entries(objectOf(panel.aliasColors)).map(([name, colour]) => ({
    matcher: { id: 'byName', options: name },
    properties: [{ id: 'color', value: { mode: 'fixed', fixedColor: colour } }],
  }))
  const series = listOf(panel.seriesOverrides).map((one) => {
    const properties: Override['properties'] = []
    const add = (id: string, value: unknown) => properties.push({ id, value })
    if (one.color) add('color', { mode: 'fixed', fixedColor: one.color })
    if (one.yaxis === 2) {
      add('custom.axisPlacement', 'right')
      if (rightUnit) add('unit', rightUnit)
    }
    if (one.fill !== undefined) add('custom.fillOpacity', Number(one.fill) * 10)
    if (one.linewidth !== undefined) add('custom.lineWidth', one.linewidth)
    if (one.transform === 'negative-Y') add('custom.transform', 'negative-Y')
    if (one.dashes) add('custom.lineStyle', { fill: 'dash' })
    if (one.bars) add('custom.drawStyle', 'bars')
    if (one.lines === false && !one.bars) add('custom.lineWidth', 0)
    if (one.stack === false) add('custom.stacking', { mode: 'none' })
    if (one.legend === false) add('custom.hideFrom', { legend: true })
    return { matcher: byName(one.alias), properties }
  })
  return [...colours, ...series.filter(({ properties }) => properties.length > 0)]
}

function graph(panel: Panel): Panel {
  const [left, right] = panel.yaxes ?? []
  const old = panel as unknown as Old
  const limits = listOf(old.thresholds)
  const steps: Threshold[] = [
    { value: null, color: 'transparent' },
    ...limits.map((one) => ({
      value: numberOf(one.value),
      color: one.colorMode === 'warning' ? 'orange' : one.colorMode === 'ok' ? 'green' : 'red',
    })),
  ]
  const stacking = panel.stack ? (old.percentage ? 'percent' : 'normal') : 'none'
  const defaults: FieldSettings = {
    ...panel.fieldConfig?.defaults,
    unit: left?.format ?? panel.fieldConfig?.defaults?.unit,
    min: numberOf(left?.min),
    max: numberOf(left?.max),
    decimals: numberOf(old.decimals) ?? numberOf((left as Old | undefined)?.decimals),
    ...(limits.length > 0 && { thresholds: { mode: 'absolute', steps } }),
    custom: {
      drawStyle: old.bars ? 'bars' : old.lines === false && old.points ? 'points' : 'line',
      fillOpacity: (panel.fill ?? 1) * 10,
      lineWidth: Number(old.linewidth ?? 1),
      lineInterpolation: old.steppedLine ? 'stepAfter' : 'linear',
      spanNulls: old.nullPointMode === 'connected',
      stacking: { mode: stacking },
      scaleDistribution: { type: (left?.logBase ?? 1) > 1 ? 'log' : 'linear' },
      thresholdsStyle: { mode: limits.length > 0 ? 'line' : 'off' },
    },
  }
  const legend = objectOf(old.legend)
  const calcs = Object.keys(legend).flatMap((name) => (legend[name] === true ? (CALCULATIONS[name] ?? []) : []))
  const options = {
    legend: {
      showLegend: legend.show !== false,
      displayMode: legend.alignAsTable ? 'table' : 'list',
      placement: legend.rightSide ? 'right' : 'bottom',
      calcs: legend.values === false ? [] : calcs,
    },
  }
  const overrides = [...(panel.fieldConfig?.overrides ?? []), ...graphOverrides(panel, right?.format)]
  return { ...panel, type: 'timeseries', fieldConfig: { defaults, overrides }, options }
}

function singlestat(panel: Panel): Panel {
  const old = panel as unknown as Old
  const gauge = objectOf(old.gauge)
  const limits = String(panel.thresholds ?? '')
    .split(',')
    .filter((text) => text.trim() !== '')
    .map(Number)
  // Colours without limits were never shown.
  const colours = limits.length > 0 ? (panel.colors ?? []).slice(0, limits.length + 1) : []
  const steps = colours.map((color, at) => ({ value: limits[at - 1] ?? null, color }))
  const maps = listOf(old.mappingType === 2 ? old.rangeMaps : old.valueMaps)
  const defaults: FieldSettings = {
    unit: panel.format ?? 'none',
    decimals: numberOf(old.decimals),
    ...(typeof old.nullText === 'string' && { noValue: old.nullText }),
    ...(gauge.show === true && { min: numberOf(gauge.minValue), max: numberOf(gauge.maxValue) }),
    ...(steps.length > 0 && { thresholds: { mode: 'absolute', steps } }),
    mappings: maps.map((one) => mappingOf(one, steps)),
  }
  const colorMode = old.colorBackground ? 'background' : panel.colorValue ? 'value' : 'none'
  const calculation = panel.valueName === 'name' ? 'lastNotNull' : panel.valueName || 'avg'
  return {
    ...panel,
    type: gauge.show === true ? 'gauge' : 'stat',
    fieldConfig: { defaults, overrides: [] },
    options: {
      colorMode,
      reduceOptions: {
        calcs: [CALCULATIONS[calculation] ?? calculation],
        ...(typeof old.tableColumn === 'string' && old.tableColumn && { fields: `/^${old.tableColumn}$/` }),
      },
      graphMode: objectOf(old.sparkline).show === true ? 'area' : 'none',
      ...(panel.valueName === 'name' && { textMode: 'name' }),
    },
  }
}

/** The pie of the plugin that came before Grafana's own. */
function pie(panel: Panel): Panel {
  const old = panel as unknown as Old
  const legend = objectOf(old.legend)
  const values = [...(legend.values ? ['value'] : []), ...(legend.percentage ? ['percent'] : [])]
  const isOnGraph = old.legendType === 'On graph'
  const defaults = { unit: panel.format ?? 'short', decimals: numberOf(old.decimals) }
  const options = {
    pieType: old.pieType,
    reduceOptions: { calcs: [CALCULATIONS[panel.valueName ?? ''] ?? 'lastNotNull'] },
    displayLabels: isOnGraph ? ['name', ...values] : [],
    legend: {
      showLegend: legend.show !== false && !isOnGraph,
      displayMode: 'table',
      placement: old.legendType === 'Right side' ? 'right' : 'bottom',
      values,
    },
  }
  return { ...panel, type: 'piechart', fieldConfig: { defaults, overrides: graphOverrides(panel, undefined) }, options }
}

/** Tables with `styles`: each is an override. */
function table(panel: Panel, styles: Old[]): Panel {
  const overrides = styles.map((style): Override => {
    const properties: Override['properties'] = []
    const add = (id: string, value: unknown) => properties.push({ id, value })
    if (style.alias) add('displayName', style.alias)
    if (style.type === 'hidden') add('custom.hidden', true)
    if (style.type === 'date') add('unit', style.dateFormat ? `time: ${String(style.dateFormat)}` : 'dateTimeAsSystem')
    if (style.type === 'number' && style.unit) add('unit', style.unit)
    if (style.type === 'number' && style.decimals !== undefined) add('decimals', numberOf(style.decimals))
    if (style.link)
      add('links', [{ title: style.linkTooltip, url: style.linkUrl, targetBlank: style.linkTargetBlank === true }])
    if (style.colorMode) {
      const colours = Array.isArray(style.colors) ? (style.colors as string[]) : []
      const limits = Array.isArray(style.thresholds) ? style.thresholds : []
      add('thresholds', {
        mode: 'absolute',
        steps: [null, ...limits].map((value, at) => ({ value: numberOf(value), color: colours[at] ?? 'text' })),
      })
      add('custom.cellOptions', { type: style.colorMode === 'value' ? 'color-text' : 'color-background' })
    }
    return { matcher: byName(style.pattern), properties }
  })
  const ids: Record<string, string> = {
    table: 'merge',
    timeseries_to_rows: 'seriesToRows',
    timeseries_to_columns: 'seriesToColumns',
    timeseries_aggregations: 'reduce',
  }
  const id = ids[String((panel as unknown as Old).transform)]
  return {
    ...panel,
    fieldConfig: { defaults: panel.fieldConfig?.defaults ?? {}, overrides },
    transformations: panel.transformations ?? (id ? [{ id, options: {} }] : []),
  }
}

/** Panels of version 6 have the settings of their values among the options. */
function withFieldOptions(panel: Panel): Panel {
  const { fieldOptions, ...options } = (panel.options ?? {}) as Old
  if (!fieldOptions) return panel
  const { calcs, values, defaults, override } = objectOf(fieldOptions)
  const { title, thresholds, ...rest } = { ...objectOf(defaults), ...objectOf(override) }
  const own = {
    ...rest,
    ...(Boolean(title) && { displayName: title }),
    ...(Boolean(thresholds) && {
      thresholds: Array.isArray(thresholds) ? { mode: 'absolute', steps: thresholds } : thresholds,
    }),
  } as FieldSettings
  return {
    ...panel,
    options: { ...options, reduceOptions: options.reduceOptions ?? { calcs, values } },
    fieldConfig: {
      defaults: { ...own, ...panel.fieldConfig?.defaults },
      overrides: panel.fieldConfig?.overrides ?? [],
    },
  }
}

export const SINGLE_VALUES = new Set(['stat', 'gauge', 'bargauge'])

/** Before version 8, panels of single values showed percentages on their whole scale. */
function withScale(panel: Panel): Panel {
  const version = parseFloat(String((panel as unknown as Old).pluginVersion ?? ''))
  const defaults = panel.fieldConfig?.defaults
  const most = { percent: 100, percentunit: 1 }[defaults?.unit ?? '']
  if (!SINGLE_VALUES.has(panel.type) || version >= 8 || most === undefined) return panel
  const scaled = { ...defaults, min: defaults?.min ?? 0, max: defaults?.max ?? most }
  return { ...panel, fieldConfig: { ...panel.fieldConfig, defaults: scaled } }
}

/** Converts the old mappings of a panel's defaults and overrides. */
function withNewMappings(panel: Panel): Panel {
  if (!panel.fieldConfig) return panel
  const { defaults, overrides } = panel.fieldConfig
  const converted = (override: Override): Override => ({
    ...override,
    properties: listOf(override.properties).map(({ id, value }) => ({
      id: String(id),
      value:
        id === 'mappings' && Array.isArray(value) ? withMappings({ mappings: value as Mapping[] }).mappings : value,
    })),
  })
  return {
    ...panel,
    fieldConfig: {
      ...(defaults && { defaults: withMappings(defaults) }),
      ...(overrides && { overrides: overrides.map(converted) }),
    },
  }
}

/** A panel with the settings that are read here, whichever version wrote it. */
export function modernized(stored: Panel): Panel {
  const panel = withNewMappings(withScale(withFieldOptions(stored)))
  const styles = listOf((panel as unknown as Old).styles)
  if (panel.type === 'graph' || panel.type === 'grafana-graph-panel') return graph(panel)
  if (panel.type === 'singlestat') return singlestat(panel)
  if (panel.type === 'grafana-piechart-panel') return pie(panel)
  if (panel.type === 'table' || panel.type === 'table-old')
    return styles.length > 0 ? table({ ...panel, type: 'table' }, styles) : { ...panel, type: 'table' }
  if (panel.type === 'text' && panel.content !== undefined)
    return { ...panel, options: { content: panel.content, mode: panel.mode } }
  return panel
}
