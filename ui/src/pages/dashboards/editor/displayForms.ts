// Forms for the look of each type of panel. Their owner is the whole panel.

import { LINE_FIELD } from '../../../components/logRow'
import type { Panel } from '../model'
import { buttons, CALCULATION_CHOICES, choice, field, plainChoices, valueAt, withValue, type Fields } from './form'

/** What the choices of a form come from. */
export interface PanelFacts {
  /** Titles of the columns as the panel shows them. */
  columns: string[]
  /** Labels and fields of the log lines. */
  logFields: string[]
  variables: string[]
  isPromql: boolean
}

const CUSTOM = 'fieldConfig.defaults.custom'
const STACKING = { none: 'Off', normal: 'Stacked', percent: '100 %' }

const VALUE = field('select', 'Value', 'options.reduceOptions.calcs.0', {
  choices: CALCULATION_CHOICES,
  fallback: 'lastNotNull',
})

const LEGEND_PLACE = 'options.legend.placement'
const LEGEND = buttons(
  'Legend',
  LEGEND_PLACE,
  { bottom: 'Below', right: 'Right', none: 'None' },
  {
    read: (panel) => (valueAt(panel, 'options.legend.showLegend') === false ? 'none' : valueAt(panel, LEGEND_PLACE)),
    write: (panel, place) =>
      withValue(
        place === 'none' ? panel : withValue(panel, LEGEND_PLACE, place),
        'options.legend.showLegend',
        place !== 'none',
      ),
  },
)

const FORMS: Record<string, (facts: PanelFacts) => Fields> = {
  timeseries: ({ isPromql }) => [
    buttons('Style', `${CUSTOM}.drawStyle`, { line: 'Lines', bars: 'Bars', points: 'Points' }),
    buttons('Stacking', `${CUSTOM}.stacking.mode`, STACKING),
    field('range', 'Line width', `${CUSTOM}.lineWidth`, { min: 1, max: 6, step: 1, fallback: 2 }),
    field('range', 'Fill opacity', `${CUSTOM}.fillOpacity`, { min: 0, max: 100, step: 1, fallback: 0 }),
    choice('Scale', `${CUSTOM}.scaleDistribution.type`, { linear: 'Linear', log: 'Logarithmic' }),
    choice('Thresholds', `${CUSTOM}.thresholdsStyle.mode`, { off: 'Hidden', line: 'As lines' }),
    isPromql &&
      choice('Each step shows', 'trefoilValue', {
        '': 'Its last value',
        extremes: 'Its peaks and dips',
        min: 'Its minimum',
        max: 'Its maximum',
      }),
    LEGEND,
    choice('Legend layout', 'options.legend.displayMode', { list: 'List', table: 'Table' }),
    field('several', 'Legend values', 'options.legend.calcs', { choices: CALCULATION_CHOICES }),
  ],
  stat: () => [
    VALUE,
    choice('Sparkline', 'options.graphMode', { area: 'Below the number', none: 'None' }),
    buttons('Colour', 'options.colorMode', { value: 'Value', background: 'Background', none: 'None' }),
  ],
  gauge: () => [VALUE],
  bargauge: () => [VALUE, choice('Direction', 'options.orientation', { horizontal: 'Across', vertical: 'Upright' })],
  barchart: () => [buttons('Stacking', 'options.stacking', STACKING)],
  piechart: () => [VALUE, choice('Shape', 'options.pieType', { pie: 'Pie', donut: 'Donut' })],
  histogram: () => [field('number', 'Bucket size', 'options.bucketSize', { min: 0, placeholder: 'auto' })],
  'state-timeline': () => [choice('Values', 'options.showValue', { auto: 'Shown', never: 'Hidden' })],
  table: ({ columns }) => [
    field('select', 'Sort by', 'options.sortBy.0.displayName', {
      choices: [['', 'Nothing'], ...plainChoices(columns)],
    }),
    field('check', 'Descending', 'options.sortBy.0.desc'),
  ],
  logs: ({ logFields }) => [
    field('several', 'Columns', 'options.displayedFields', {
      choices: [[LINE_FIELD, 'The line'], ...plainChoices(logFields)],
      placeholder: 'Automatic',
      isWide: true,
    }),
    choice('Order', 'options.sortOrder', { Descending: 'Newest first', Ascending: 'Oldest first' }),
    field('check', 'Wrap lines', 'options.wrapLogMessage'),
  ],
}

export const displayFields = ({ type }: Panel, facts: PanelFacts): Fields => [
  ...(FORMS[type]?.(facts) ?? []),
  field('area', 'Description', 'description', { isWide: true }),
  field('select', 'Repeat for each value of', 'repeat', {
    choices: [['', 'No variable'], ...plainChoices(facts.variables)],
    isWide: true,
  }),
]

export const TIME_FIELDS: Fields = [
  field('text', 'Min interval', 'interval', { placeholder: 'auto' }),
  field('text', 'Relative time', 'timeFrom', { placeholder: '24h' }),
  field('text', 'Time shift', 'timeShift', { placeholder: '1d' }),
]
