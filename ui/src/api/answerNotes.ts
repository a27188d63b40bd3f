// The warnings in answers to PromQL queries, by the signal of their requests, so that a chart can show those of its own queries.

/** This hint only doubts the name of a metric. */
const HARMLESS = /metric might not be a counter/

const bySignal = new WeakMap<AbortSignal, string[]>()

export const warningsOf = (signal: AbortSignal): string[] => bySignal.get(signal) ?? []

export function addWarnings(signal: AbortSignal | undefined, texts: string[]): void {
  const added = texts.filter((text) => !HARMLESS.test(text))
  if (signal && added.length > 0) bySignal.set(signal, [...new Set([...warningsOf(signal), ...added])])
}
