// States of a dashboard while it is edited, for undo and redo.

import type { Dashboard } from './model'

const STATES_MAX = 100

export class History {
  #states = $state.raw<Dashboard[]>([])
  #at = $state(-1)

  /** The dashboard as it is now; undefined before the first change. */
  readonly present = $derived<Dashboard | undefined>(this.#states[this.#at])
  readonly canUndo = $derived(this.#at > 0)
  readonly canRedo = $derived(this.#at < this.#states.length - 1)

  /** Adds a state. `before` is the dashboard without changes, to which the first undo returns. */
  change(next: Dashboard, before: Dashboard | undefined): void {
    const kept = this.#at < 0 ? (before ? [before] : []) : this.#states.slice(0, this.#at + 1)
    this.#states = [...kept, next].slice(-STATES_MAX)
    this.#at = this.#states.length - 1
  }

  /** Puts the dashboard without changes before edits of an earlier visit, which came without it. */
  precede(before: Dashboard): void {
    if (this.#states.length !== 1) return
    this.#states = [before, ...this.#states]
    this.#at += 1
  }

  undo(): void {
    if (this.canUndo) this.#at -= 1
  }

  redo(): void {
    if (this.canRedo) this.#at += 1
  }

  clear(): void {
    this.#states = []
    this.#at = -1
  }
}
