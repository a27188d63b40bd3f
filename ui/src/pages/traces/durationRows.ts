// Rows of the heat map of durations.

export interface DurationRow {
  bound: number
  counts: number[]
}

/** Sorts buckets and adds the empty ones between them, which the server leaves out. Each bound is twice the one below. */
export function withEmptyRows(rows: DurationRow[]): DurationRow[] {
  const sorted = rows.toSorted((a, b) => a.bound - b.bound)
  return sorted.flatMap((row, at) => {
    const doublings = Math.round(Math.log2((sorted[at + 1]?.bound ?? row.bound) / row.bound))
    const length = Number.isFinite(doublings) ? Math.max(0, doublings - 1) : 0
    return [
      row,
      ...Array.from({ length }, (_, step) => ({ bound: row.bound * 2 ** (step + 1), counts: row.counts.map(() => 0) })),
    ]
  })
}
