// Geometry of a pie with radius 1 around the origin. Slices run clockwise from the top.

export interface Slice {
  share: number
  path: string
  /** Position of the label. */
  x: number
  y: number
}

const pointAt = (turn: number, radius: number): [number, number] => [
  radius * Math.sin(turn * 2 * Math.PI),
  -radius * Math.cos(turn * 2 * Math.PI),
]

/** One slice for each value. Values that are not positive take no room. `hole` is the inner radius of a donut. */
export function slicesOf(values: number[], hole: number): Slice[] {
  const sizes = values.map((value) => (Number.isFinite(value) && value > 0 ? value : 0))
  const total = sizes.reduce((sum, size) => sum + size, 0) || 1
  const arc = (turn: number, radius: number, sweep: number) =>
    `A${radius} ${radius} 0 0 ${sweep} ${pointAt(turn, radius).join(' ')}`
  let end = 0
  return sizes.map((size) => {
    const [start, share] = [end, size / total]
    end += share
    // An arc cannot end where it starts, so each edge has two halves.
    const middle = (start + end) / 2
    const outer = `M${pointAt(start, 1).join(' ')}${arc(middle, 1, 1)}${arc(end, 1, 1)}`
    const inner = `L${pointAt(end, hole).join(' ')}${arc(middle, hole, 0)}${arc(start, hole, 0)}`
    const [x, y] = pointAt(middle, hole > 0 ? (1 + hole) / 2 : share === 1 ? 0 : 0.65)
    return { share, path: share > 0 ? `${outer}${inner}Z` : '', x, y }
  })
}
