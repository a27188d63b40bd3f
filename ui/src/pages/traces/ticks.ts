const TICKS_MAX = 6
/** The share of the axis behind which a label has no room. */
const SHARE_MAX = 0.92

/** Round values from `low` to `high`, each with its position as a share of the axis. */
export function roundTicks(low: number, high: number): { value: number; share: number }[] {
  const length = high - low
  if (!(length > 0)) return [{ value: low, share: 0 }]
  const power = 10 ** Math.floor(Math.log10(length / TICKS_MAX))
  const step = power * ([1, 2, 5].find((factor) => factor * power * TICKS_MAX >= length) ?? 10)
  return Array.from({ length: TICKS_MAX }, (_, at) => (Math.ceil(low / step) + at) * step)
    .map((value) => ({ value, share: (value - low) / length }))
    .filter(({ share }) => share <= SHARE_MAX)
}
