// The series of a chart with what a ratio was divided by. A mean of the steps would count a quiet step as much as a busy one.

import { readFormula } from '../language/builder/formula'
import { writeQuery } from '../language/builder/text'
import type { Language } from '../language/joins'
import type { Grid } from '../state/grid'
import { fetchGridFrame, type GridOptions } from './gridSeries'
import { labelsKey, type Frame, type Series } from './series'
import { parseLeniently } from './syntax'

export interface RatioSeries extends Series {
  /** The values of B, if the query is the formula `A / B`. */
  divisors?: Series['values'] | undefined
}

async function fetchDivisors(language: Language, query: string, grid: Grid, options: GridOptions): Promise<Series[]> {
  const formula = query.includes('/') ? readFormula(await parseLeniently(query, language)) : undefined
  const divisor = formula?.arithmetic === 'A / B' && formula.operands[1]
  return divisor ? (await fetchGridFrame(language, writeQuery(divisor), grid, options)).series : []
}

export async function fetchRatioFrame(
  language: Language,
  query: string,
  grid: Grid,
  options: GridOptions,
): Promise<Omit<Frame, 'series'> & { series: RatioSeries[] }> {
  const [frame, divisors] = await Promise.all([
    fetchGridFrame(language, query, grid, options),
    fetchDivisors(language, query, grid, options),
  ])
  // A division drops the name of the metric.
  const byLabels = new Map(divisors.map(({ labels: { __name__, ...labels }, values }) => [labelsKey(labels), values]))
  return { ...frame, series: frame.series.map((one) => ({ ...one, divisors: byLabels.get(labelsKey(one.labels)) })) }
}
