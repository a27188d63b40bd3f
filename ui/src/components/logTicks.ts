// Round values on a logarithmic axis.

const LABEL_PX = 18

/** Round values between `low` and `high` whose labels fit on an axis of `lengthPx`. */
export function logTicks(low: number, high: number, lengthPx: number): number[] {
  if (!(low > 0 && high > low && Number.isFinite(high))) return []
  const decadePx = lengthPx / Math.log10(high / low)
  const factors = decadePx * Math.log10(2) >= LABEL_PX ? [1, 2, 5] : decadePx >= 2.1 * LABEL_PX ? [1, 3] : [1]
  const every = Math.max(1, Math.ceil(LABEL_PX / decadePx))
  const ticks: number[] = []
  for (let power = Math.floor(Math.log10(low) / every) * every; 10 ** power <= high; power += every) {
    ticks.push(...factors.map((factor) => Number(`${factor}e${power}`)))
  }
  return ticks.filter((tick) => tick >= low && tick <= high)
}
