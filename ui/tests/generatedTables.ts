// Generated answers of queries, and transformations that fit them, for the comparison with Grafana's library.

import type { Random } from '../shop/random.ts'
import { ROW_REDUCERS } from '../src/pages/dashboards/comparison.ts'
import { columnOf, titleOf, type Cell, type DataFrame } from '../src/pages/dashboards/frames.ts'

const HOSTS = ['db-1', 'db-2', 'db-10', 'Web', 'web']
const DISKS = ['sda', 'sdb', '7']
const START_MS = Date.UTC(2026, 2, 29)

export const REDUCERS =
  'lastNotNull last firstNotNull first min max mean median variance stdDev sum count countAll range delta step diff diffperc logmin allIsZero allIsNull changeCount distinctCount allValues uniqueValues p1 p50 p95'.split(
    ' ',
  )

const some = <T>(random: Random, all: T[]): T[] => all.filter(() => random.chance(0.6))
const several = <T>(count: number, make: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => make(at))

/** Small numbers, so that zeros and equal values are frequent, and gaps. */
export const makeNumbers = (random: Random, count: number, nulls = 0.15): Cell[] =>
  several(count, () => (random.chance(nulls) ? null : random.int(-2, 9) * random.pick([1, 1, 0.25, 100])))

/** Series of one or two queries, with gaps in their times. */
function makeSeries(random: Random, nulls?: number): DataFrame[] {
  const [hasLegend, hasDisks] = [random.chance(0.5), random.chance(0.5)]
  return HOSTS.slice(0, random.int(1, 4)).map((host, at) => {
    const times = [0, ...some(random, [1, 2, 3, 4])].map((minute) => START_MS + minute * 60_000)
    const labels = { host, ...(hasDisks && { disk: random.pick(DISKS) }) }
    const name = hasLegend ? `on ${host}` : undefined
    const value = { ...columnOf('Value', 'number', makeNumbers(random, times.length, nulls)), labels, legend: name }
    return { refId: at < 2 ? 'A' : 'B', name, columns: [columnOf('Time', 'time', times), value] }
  })
}

/** Instant queries in the format of a table. */
function makeTables(random: Random, nulls?: number): DataFrame[] {
  const refIds = ['A', 'B', 'C'].slice(0, random.int(1, 3))
  const hasDisks = random.chance(0.5)
  return refIds.map((refId) => {
    const all = HOSTS.flatMap((host) => (hasDisks ? DISKS : ['']).map((disk) => ({ host, disk, at: random.next() })))
    const rows = all.sort((a, b) => a.at - b.at).slice(0, random.int(1, 6))
    const label = (name: 'host' | 'disk') =>
      columnOf(
        name,
        'string',
        rows.map((row) => row[name]),
      )
    const columns = [
      columnOf(
        'Time',
        'time',
        rows.map(() => START_MS),
      ),
      ...(hasDisks ? [label('disk')] : []),
      label('host'),
      columnOf(refIds.length > 1 ? `Value #${refId}` : 'Value', 'number', makeNumbers(random, rows.length, nulls)),
    ]
    return { refId, columns }
  })
}

/** Input for a transformation. The exceptions leave out input for which the library's result is plainly wrong. */
export function makeFrames(random: Random, id: string): DataFrame[] {
  // It takes the first label of a table for the value.
  if (id === 'seriesToRows') return makeSeries(random)
  // It does not find a series by its title.
  if (id === 'groupBy') return makeTables(random)
  // It calculates with null as zero but not with the gaps of a join, writes null as a word, and moves cells after an empty series.
  const nulls = ['calculateField', 'convertFieldType', 'reduce'].includes(id) ? 0 : undefined
  return random.chance(0.5) ? makeSeries(random, nulls) : makeTables(random, nulls)
}

/** The titles of the columns, as an editor would offer them. */
interface Titles {
  all: string[]
  numbers: string[]
  texts: string[]
  hasOneFrame: boolean
}

export function titlesOf(frames: DataFrame[]): Titles {
  const titles = (type?: string) => [
    ...new Set(
      frames.flatMap((frame) =>
        frame.columns.filter((one) => !type || one.type === type).map((one) => titleOf(one, frame, frames)),
      ),
    ),
  ]
  return { all: titles(), numbers: titles('number'), texts: titles('string'), hasOneFrame: frames.length === 1 }
}

type OptionMaker = (random: Random, titles: Titles) => Record<string, unknown>

const byTitle = <T>(titles: string[], make: (title: string, at: number) => T) =>
  Object.fromEntries(titles.map((title, at) => [title, make(title, at)]))
const numeric = REDUCERS.filter((name) => !/^(all|unique)/.test(name))

const calculation: OptionMaker = (random, { numbers, hasOneFrame }) => {
  const [field, reducer] = [random.pick(numbers), random.pick(['sum', 'mean'])]
  const right = random.chance(0.5) ? random.pick(numbers) : '4'
  return random.pick([
    { mode: 'reduceRow', reduce: { reducer: random.pick(ROW_REDUCERS), include: some(random, numbers) } },
    { mode: 'binary', binary: { left: field, operator: random.pick(['+', '-', '*', '/']), right } },
    {
      mode: 'unary',
      unary: { fieldName: field, operator: random.pick(['abs', 'exp', 'ln', 'round', 'floor', 'ceil', 'percent']) },
    },
    { mode: 'index', index: { asPercentile: random.chance(0.5) } },
    { mode: 'cumulativeFunctions', cumulative: { field, reducer } },
    {
      mode: 'windowFunctions',
      window: {
        field,
        // The library's moving mean keeps old values for good after a gap.
        reducer: hasOneFrame ? 'mean' : random.pick(['variance', 'stdDev']),
        windowAlignment: 'trailing',
        ...random.pick([
          { windowSizeMode: 'fixed', windowSize: 2 },
          { windowSizeMode: 'percentage', windowSize: 0.5 },
        ]),
      },
    },
  ])
}

const valueFilter: OptionMaker = (random, { numbers, texts }) => {
  const [ofNumbers, ofTexts] = [
    'greater greaterOrEqual lower lowerOrEqual between equal notEqual isNull isNotNull',
    'equal notEqual substring notSubstring regex',
  ].map((ids) => random.pick(ids.split(' ')))
  return texts.length > 0 && random.chance(0.4)
    ? { fieldName: random.pick(texts), config: { id: ofTexts, options: { value: random.pick(['web', 'db-1', 's']) } } }
    : {
        fieldName: random.pick(numbers),
        config: { id: ofNumbers, options: { value: random.int(0, 3), from: -1, to: 5 } },
      }
}

const join: OptionMaker = (random, { texts }) => ({
  // In a tabular join by time, the library repeats each row that has a match.
  mode: random.pick(['outer', 'inner', ...(texts.includes('host') ? ['outerTabular'] : [])]),
  ...(texts.includes('host') && { byField: 'host' }),
})

/** Makes options for each transformation that is compared. */
export const OPTIONS: Record<string, OptionMaker> = {
  calculateField: (random, titles) => ({
    ...calculation(random, titles),
    replaceFields: random.chance(0.3),
    ...(random.chance(0.3) && { alias: 'result' }),
  }),
  concatenate: (random) => ({ frameNameMode: random.pick(['field', 'label', 'drop']), frameNameLabel: 'frame' }),
  convertFieldType: (random, { numbers, texts }) => ({
    conversions: [
      { targetField: random.pick(numbers), destinationType: 'string' },
      { targetField: random.pick(texts), destinationType: 'number' },
    ],
  }),
  filterByRefId: (random) => ({ [random.pick(['include', 'exclude'])]: random.pick(['A', 'B', 'A|C']) }),
  filterByValue: (random, titles) => ({
    type: random.pick(['include', 'exclude']),
    match: random.pick(['any', 'all']),
    filters: several(random.int(1, 2), () => valueFilter(random, titles)),
  }),
  filterFieldsByName: (random, { all }) => ({
    [random.pick(['include', 'exclude'])]: random.pick([{ names: some(random, all) }, { pattern: '.*(db|Value).*' }]),
  }),
  formatTime: (random) => ({ timeField: 'Time', outputFormat: random.pick(['YYYY-MM-DD', 'HH:mm']), timezone: 'utc' }),
  groupBy: (random, { numbers, texts }) => ({
    fields: {
      [random.pick([...texts, 'Time'])]: { operation: 'groupby', aggregations: [] },
      ...byTitle(numbers, () => ({ operation: 'aggregate', aggregations: [random.pick(REDUCERS)] })),
    },
  }),
  groupingToMatrix: (random, { numbers }) => ({
    columnField: 'disk',
    rowField: 'host',
    valueField: random.pick(numbers),
    emptyValue: random.pick(['null', 'zero', 'empty']),
  }),
  joinByField: join,
  labelsToFields: (random) => random.pick([{}, { valueLabel: 'host' }, { keepLabels: ['host'] }, { mode: 'rows' }]),
  limit: (random) => ({ limitField: random.int(-2, 4) }),
  merge: () => ({}),
  organize: (random, { all }) => ({
    excludeByName: byTitle(all, () => random.chance(0.2)),
    indexByName: byTitle(random.chance(0.5) ? all : [], (_, at) => all.length - at),
    renameByName: byTitle(some(random, all), (_, at) => `name ${at}`),
  }),
  reduce: (random) => ({
    reducers: [...new Set(several(random.int(1, 2), () => random.pick(numeric)))],
    fields: { id: 'numeric' },
    ...random.pick([{}, { mode: 'reduceFields' }, { labelsToFields: true }]),
  }),
  renameByRegex: (random) => ({ regex: random.pick(['(.*)-1(.*)', '/e/g', 'Value #(.*)']), renamePattern: '$1!' }),
  seriesToColumns: join,
  seriesToRows: () => ({}),
  sortBy: (random, { all }) => ({ sort: [{ field: random.pick(all), desc: random.chance(0.5) }] }),
  transpose: (random) => random.pick([{}, { firstFieldName: 'What', restFieldsName: 'Of' }]),
}
