// Texts that the lists of error groups share.

import type { ErrorGroup } from '../api/errors'

/** Notes of the server that explain how errors are read. All others warn of an incomplete answer. */
const EXPLANATION = /^An error is new if |^Stack traces of .* arrive as separate lines/

export const splitNotes = (notes: string[] = []) => ({
  warnings: notes.filter((note) => !EXPLANATION.test(note)),
  explanations: notes.filter((note) => EXPLANATION.test(note)),
})

/** Texts such as `Variant 1 of 2` for groups that look the same in a list, because they differ further down the stack. */
export function variantsOf(groups: ErrorGroup[]): Map<ErrorGroup, string> {
  const alike = new Map<string, ErrorGroup[]>()
  for (const group of groups) {
    const key = JSON.stringify([group.displayName, group.type, group.message, group.topFrame])
    alike.set(key, [...(alike.get(key) ?? []), group])
  }
  return new Map(
    [...alike.values()]
      .filter((all) => all.length > 1)
      .flatMap((all) => all.map((group, at) => [group, `Variant ${at + 1} of ${all.length}`] as const)),
  )
}

export const VARIANT_HINT = 'These errors look the same, but differ in their stack traces or fingerprints.'
