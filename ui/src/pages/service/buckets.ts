// Quantiles from the buckets of a classic histogram. PromQL would read all samples again for each quantile.

import { numberOf } from '../../api/series'

export interface Bucket {
  /** The label `le`. */
  le: string
  /** Observations up to this bound. */
  count: number
}

/** The quantile `p` as `histogram_quantile` estimates it for durations; undefined without observations. */
export function quantileOf(p: number, buckets: Bucket[]): number | undefined {
  // Programs spell one bound in several ways, such as 1 and 1.0.
  const counts = new Map<number, number>()
  for (const { le, count } of buckets) {
    const upper = numberOf(le)
    if (le !== '' && !Number.isNaN(upper)) counts.set(upper, (counts.get(upper) ?? 0) + count)
  }
  if (counts.size < 2 || !counts.has(Infinity)) return undefined
  const rank = p * Math.max(...counts.values())
  if (!(rank > 0)) return undefined
  let [lower, below] = [0, 0]
  for (const [upper, count] of [...counts].sort(([a], [b]) => a - b)) {
    if (upper === Infinity) break
    if (count >= rank) return lower + ((upper - lower) * (rank - below)) / (count - below)
    // Rates are extrapolated for each series alone, so a higher bound may have a lower count.
    ;[lower, below] = [upper, Math.max(below, count)]
  }
  return lower
}
