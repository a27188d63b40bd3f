// Calculations that make one value of a column, by the names of Grafana.

import type { Cell } from './frames'

interface Calculation {
  title: string
  /** `values` are the numbers among `all` cells. */
  of: (values: number[], all: Cell[]) => Cell
  /** Whether the result is a count or a share, and has no unit of the column. */
  isPlain?: boolean
}

const sum = (values: number[]) => values.reduce((total, value) => total + value, 0)
const least = (values: number[]) => values.reduce((a, b) => Math.min(a, b), Infinity)
const most = (values: number[]) => values.reduce((a, b) => Math.max(a, b), -Infinity)
/** Calculations of nothing are nothing. */
const some =
  (calculate: (values: number[]) => number) =>
  (values: number[]): Cell =>
    values.length > 0 ? calculate(values) : null

/** Cells without numbers have no spread. */
const spread =
  (calculate: (values: number[]) => number) =>
  (values: number[], all: Cell[]): Cell =>
    some(calculate)(values) ?? (all.length > 0 ? 0 : null)

const isEmpty = (cell: Cell) => cell === null || Number.isNaN(cell)

/** Sum of the increases; a smaller value is the restart of a counter. */
function delta(values: number[]): number {
  let total = 0
  let isRising = true
  for (let at = 1; at < values.length; at += 1) {
    const step = (values[at] ?? 0) - (values[at - 1] ?? 0)
    if (step >= 0 && isRising) total += step
    isRising = step >= 0
  }
  return total
}

function variance(values: number[]): number {
  const mean = sum(values) / values.length
  return sum(values.map((value) => (value - mean) ** 2)) / values.length
}

function quantile(values: number[], share: number): number {
  const sorted = values.toSorted((a, b) => a - b)
  return sorted[Math.round((sorted.length - 1) * share)] ?? NaN
}

function median(values: number[]): number {
  const sorted = values.toSorted((a, b) => a - b)
  const half = Math.floor(sorted.length / 2)
  const upper = sorted[half] ?? NaN
  return sorted.length % 2 === 0 ? ((sorted[half - 1] ?? NaN) + upper) / 2 : upper
}

const CALCULATIONS: Record<string, Calculation> = {
  lastNotNull: { title: 'Last *', of: (_values, all) => all.findLast((cell) => !isEmpty(cell)) ?? null },
  last: { title: 'Last', of: (_values, all) => all.at(-1) ?? null },
  firstNotNull: { title: 'First *', of: (_values, all) => all.find((cell) => !isEmpty(cell)) ?? null },
  first: { title: 'First', of: (_values, all) => all[0] ?? null },
  min: { title: 'Min', of: some(least) },
  max: { title: 'Max', of: some(most) },
  mean: { title: 'Mean', of: some((values) => sum(values) / values.length) },
  median: { title: 'Median', of: some(median) },
  sum: { title: 'Total', of: (values) => sum(values) },
  count: { title: 'Count', of: (_values, all) => all.filter((cell) => cell !== null).length, isPlain: true },
  countAll: { title: 'Count all', of: (_values, all) => all.length, isPlain: true },
  range: { title: 'Range', of: some((values) => most(values) - least(values)) },
  diff: { title: 'Difference', of: some((values) => (values.at(-1) ?? 0) - (values[0] ?? 0)) },
  diffperc: {
    title: 'Difference percent',
    of: spread((values) => (((values.at(-1) ?? 0) - (values[0] ?? 0)) / (values[0] ?? 0)) * 100),
    isPlain: true,
  },
  delta: { title: 'Delta', of: delta },
  step: {
    title: 'Step',
    of: (values) => (values.length > 1 ? least(values.slice(1).map((value, at) => value - (values[at] ?? 0))) : null),
  },
  logmin: {
    title: 'Min (above zero)',
    of: (values) => some(least)(values.filter((value) => value > 0)),
  },
  variance: { title: 'Variance', of: spread(variance) },
  stdDev: { title: 'StdDev', of: spread((values) => Math.sqrt(variance(values))) },
  changeCount: {
    title: 'Change Count',
    of: (_values, all) => {
      const present = all.filter((cell) => cell !== null)
      return present.filter((cell, at) => at > 0 && cell !== present[at - 1]).length
    },
    isPlain: true,
  },
  distinctCount: {
    title: 'Distinct Count',
    of: (_values, all) => new Set(all.filter((cell) => cell !== null)).size,
    isPlain: true,
  },
  allIsZero: {
    title: 'All Zeros',
    of: (values) => String(values.length > 0 && values.every((value) => value === 0)),
    isPlain: true,
  },
  allIsNull: { title: 'All Nulls', of: (values) => String(values.length === 0), isPlain: true },
  allValues: { title: 'All values', of: (_values, all) => all.join(', '), isPlain: true },
  uniqueValues: { title: 'All unique values', of: (_values, all) => [...new Set(all)].join(', '), isPlain: true },
}

/** Names that older panels use for the same calculations. */
const OLD_NAMES: Record<string, string> = { current: 'lastNotNull', avg: 'mean', total: 'sum' }

function calculationOf(name: string): Calculation | undefined {
  const share = /^p(\d\d?)$/.exec(name)?.[1]
  if (share) {
    const last = share.length > 1 && share.startsWith('1') ? '' : share.at(-1)
    const ending = { 1: 'st', 2: 'nd', 3: 'rd' }[last ?? ''] ?? 'th'
    return { title: `${share}${ending} %`, of: some((values) => quantile(values, Number(share) / 100)) }
  }
  return CALCULATIONS[OLD_NAMES[name] ?? name]
}

/** Name of a calculation in tables, as Grafana writes it. */
export const calculationTitle = (name: string): string => calculationOf(name)?.title ?? name

export const isCalculation = (name: string): boolean => calculationOf(name) !== undefined

export const isPlainCalculation = (name: string): boolean => calculationOf(name)?.isPlain ?? false

/** Calculations that a panel can choose by name. */
export const COMMON_CALCULATIONS = ['lastNotNull', 'last', 'min', 'max', 'mean', 'sum', 'count', 'range', 'diff', 'p95']

export function reduced(cells: Cell[], name: string): Cell {
  const calculate = calculationOf(name) ?? CALCULATIONS.lastNotNull
  const numbers = cells.filter((cell): cell is number => typeof cell === 'number' && !Number.isNaN(cell))
  return calculate?.of(numbers, cells) ?? null
}
