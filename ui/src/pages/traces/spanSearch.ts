// Finds the spans of a trace that contain a text.

import type { Labels } from '../../api/series'
import { isPlaceholder, type Span } from '../../api/tempo'
import type { SpanNode, TraceTree } from './trace'

const pairsOf = (labels: Labels): string[] => Object.entries(labels).map(([name, value]) => `${name}=${value}`)

/** A search field has no line breaks, so a match never reaches from one of these texts into the next. */
const searchable = (texts: string[]): string => texts.join('\n').toLowerCase()

const spanText = (span: Span): string =>
  searchable([
    `${span.service} ${span.name}`,
    span.id,
    span.statusMessage,
    ...pairsOf(span.attributes),
    ...span.events.flatMap(({ name, attributes }) => [name, ...pairsOf(attributes)]),
  ])

/** Texts are made for the first search, and kept as long as their trace. Many spans share one resource. */
const texts = new WeakMap<Span | Labels, string>()

function textOf<T extends Span | Labels>(owner: T, make: (owner: T) => string): string {
  let text = texts.get(owner)
  if (text === undefined) texts.set(owner, (text = make(owner)))
  return text
}

const resourceText = (resource: Labels): string => searchable(pairsOf(resource))

/** The spans whose service, name, id, status message, attributes, events or resource contain `text` in any case, in tree order. */
export function findSpans({ nodes }: TraceTree, text: string): SpanNode[] {
  const wanted = text.trim().toLowerCase()
  if (!wanted) return []
  return nodes.filter(
    ({ span }) =>
      !isPlaceholder(span) &&
      (textOf(span, spanText).includes(wanted) || textOf(span.resource, resourceText).includes(wanted)),
  )
}

/** The nearest match after (1) or before (-1) the span `from`. The search continues at the other end of the trace. */
export function nextMatch(
  { nodes }: TraceTree,
  matches: Set<SpanNode>,
  from: SpanNode | undefined,
  direction: 1 | -1,
): SpanNode | undefined {
  const start = from ? nodes.indexOf(from) : direction > 0 ? -1 : 0
  for (let distance = 1; distance <= nodes.length; distance++) {
    const node = nodes.at((start + direction * distance) % nodes.length)
    if (node && matches.has(node)) return node
  }
  return undefined
}
