// Curves of the calls on the map, and positions for their labels that no other curve crosses.

import type { Call } from '../../components/callSample'
import type { MapLayout, MapPoint } from './mapLayout'

/** Sizes in pixels. */
export const [NODE_W, NODE_H, GAP_X, GAP_Y, LABEL_H] = [184, 52, 132, 22, 16]
const CHARACTER_W = 6.4

/** The upper left corner of a box. */
export const x = (column: number): number => 16 + column * (NODE_W + GAP_X)
export const y = (row: number): number => 16 + row * (NODE_H + GAP_Y)

interface Point {
  x: number
  y: number
}

/** A label by its centre. */
interface Label extends Point {
  text: string
  width: number
}

export interface Line {
  call: Call
  path: string
  /** Missing where there is no room. */
  label: Label | undefined
}

type Curve = [Point, Point, Point, Point]

/** Positions along a curve that are tried for its label, and positions at which a curve is tested against labels. */
const TRIED = [0.5, 0.62, 0.38, 0.72, 0.28, 0.8, 0.2]
const TESTED = Array.from({ length: 33 }, (_, at) => at / 32)
/** Lines beyond which a map has no labels. */
const LABELLED_MAX = 150

/** A Bézier curve from the right side of one box to the left side of another. */
function curveOf(from: MapPoint, to: MapPoint): Curve {
  const start = { x: x(from.column) + NODE_W, y: y(from.row) + NODE_H / 2 }
  const end = { x: x(to.column), y: y(to.row) + NODE_H / 2 }
  const bend = Math.min(GAP_X, Math.abs(end.x - start.x) / 2)
  return [start, { x: start.x + bend, y: start.y }, { x: end.x - bend, y: end.y }, end]
}

function pointAt([a, b, c, d]: Curve, t: number): Point {
  const along = (key: keyof Point) =>
    (1 - t) ** 3 * a[key] + 3 * (1 - t) ** 2 * t * b[key] + 3 * (1 - t) * t ** 2 * c[key] + t ** 3 * d[key]
  return { x: along('x'), y: along('y') }
}

const pathOf = (curves: Curve[]): string =>
  curves
    .map(
      ([start, ...rest], at) => `${at ? 'L' : 'M'}${start.x} ${start.y}C${rest.map((p) => `${p.x} ${p.y}`).join(' ')}`,
    )
    .join('')

const covers = (label: Label, point: Point, width: number, height: number) =>
  Math.abs(label.x - point.x) < (label.width + width) / 2 && Math.abs(label.y - point.y) < (LABEL_H + height) / 2

/** The lines of a map. Each label lies on its own line, between the columns and clear of other lines and labels. */
export function drawLines({ lines }: MapLayout, textOf: (call: Call) => string): Line[] {
  const curves = lines.map(({ points }) => points.slice(1).map((to, at) => curveOf(points[at] ?? to, to)))
  const isLabelled = lines.length <= LABELLED_MAX
  const traces = isLabelled ? curves.map((own) => own.flatMap((curve) => TESTED.map((t) => pointAt(curve, t)))) : []
  const labels: Label[] = []
  const place = (text: string, at: number): Label | undefined => {
    const width = text.length * CHARACTER_W + 8
    const tried = (curves[at] ?? []).flatMap((curve) =>
      TRIED.map((t) => ({ ...pointAt(curve, t), text, width })).filter(
        (label) => label.x - width / 2 > curve[0].x && label.x + width / 2 < curve[3].x,
      ),
    )
    const free = tried.find(
      (label) =>
        !labels.some((other) => covers(label, other, other.width, LABEL_H)) &&
        !traces.some((points, other) => other !== at && points.some((point) => covers(label, point, 2, 2))),
    )
    if (free) labels.push(free)
    return free
  }
  return lines.map(({ call }, at) => ({
    call,
    path: pathOf(curves[at] ?? []),
    label: isLabelled ? place(textOf(call), at) : undefined,
  }))
}
