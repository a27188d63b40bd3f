// The identity of a log line, which is the same in a search, in the live tail and in a link.

import type { Line } from './loki'

/** FNV-1a. It only has to tell apart the lines of one nanosecond. */
function hashOf(text: string): number {
  let hash = 0x811c9dc5
  for (let at = 0; at < text.length; at += 1) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193)
  return hash >>> 0
}

/** The tail does not say which labels are those of the stream, and orders them differently. So neither counts. */
function fingerprintOf({ text, labels, metadata, parsed }: Line): string {
  let sum = hashOf(text)
  for (const [name, value] of Object.entries({ ...labels, ...metadata, ...parsed })) sum += hashOf(`${name}\0${value}`)
  return (sum >>> 0).toString(36)
}

/** Gives each line the id `TIME-FINGERPRINT`, with a number for each further copy. `counts` has the copies before these lines. */
export function withIds(lines: Line[], counts = new Map<string, number>()): Line[] {
  for (const line of lines) {
    const id = `${line.ns}-${fingerprintOf(line)}`
    const count = counts.get(id) ?? 0
    counts.set(id, count + 1)
    line.id = count === 0 ? id : `${id}.${count}`
  }
  return lines
}

/** The millisecond of an id or of a time in nanoseconds, which a number would round. */
export const millisecondOf = (id: string): number => Number(id.split(/[-.]/)[0]?.slice(0, -6))

/** The line with this id. An id without a fingerprint, `TIME` or `TIME.N`, counts the lines of that time in their order. */
export function findLine(lines: Line[], id: string): Line | undefined {
  if (id.includes('-')) return lines.find((line) => line.id === id)
  const [ns, count = 0] = id.split('.')
  return lines.filter((line) => line.ns === ns)[Number(count)]
}
