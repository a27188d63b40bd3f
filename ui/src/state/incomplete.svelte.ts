// Reasons why the data on the page may be incomplete.

/** Time for which a reason is shown if nothing tells when its data leaves the page, in milliseconds. */
const UNBOUND_MS = 30_000
/** Time for which a reason outlasts its answer, so that the notice does not flicker with each refresh. */
const LINGER_MS = 1000

class Incomplete {
  /** The reasons of each answer, by the signal that is aborted when the answer is replaced or leaves the page. */
  readonly #bySignal = new Map<AbortSignal, Set<string>>()
  /** All reasons, each once. */
  reasons = $state.raw<string[]>([])

  /** Shows `reasons` until `signal` is aborted. */
  add(reasons: string[], signal: AbortSignal = AbortSignal.timeout(UNBOUND_MS)): void {
    if (reasons.length === 0 || signal.aborted) return
    const known = this.#bySignal.get(signal)
    if (!known) signal.addEventListener('abort', () => this.#remove(signal))
    this.#bySignal.set(signal, new Set([...(known ?? []), ...reasons]))
    this.#update()
  }

  /** Like `add`, for whole sentences. */
  addNotes(notes: string[], signal?: AbortSignal): void {
    this.add(
      notes.map((note) => note.replace(/\.$/, '')),
      signal,
    )
  }

  #remove(signal: AbortSignal): void {
    this.#bySignal.delete(signal)
    setTimeout(() => this.#update(), LINGER_MS)
  }

  #update(): void {
    this.reasons = [...new Set([...this.#bySignal.values()].flatMap((reasons) => [...reasons]))].sort()
  }

  /** The name for a file of the data on the page. The file outlives the notice, so its name says that it may be incomplete. */
  fileName(name: string, isCut = false): string {
    return isCut || this.reasons.length > 0 ? name.replace(/\.\w+$/, '-incomplete$&') : name
  }
}

export const incomplete = new Incomplete()
/** Limits of the queries on the page that seldom change a result. */
export const limitNotes = new Incomplete()
/** The scope of the queries on the page, which every query of their kind has. */
export const scopeNotes = new Incomplete()
