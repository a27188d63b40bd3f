// A request whose answer follows the state that it reads: changed state stops the old request and sends a new one.

import { untrack } from 'svelte'
import { route } from '../state/route.svelte'
import { activeQueries, activeRefresh } from './activity'
import { ApiError, asApiError } from './client'
import { connection } from './connection.svelte'

export class Query<T> {
  /** The last answer. It stays while the next one is awaited. */
  data = $state.raw<T | undefined>()
  error = $state.raw<ApiError | undefined>()
  loading = $state(false)
  /** Time of the present request, for the display of long waits. */
  startedMs = $state(0)
  #controller: AbortController | undefined
  #runs = $state(0)
  #isRefresh = $state(false)

  constructor(load: (signal: AbortSignal) => Promise<T> | undefined) {
    $effect(() => {
      void this.#runs
      const controller = new AbortController()
      const answer = load(controller.signal)
      untrack(() => this.#follow(answer, controller))
      return () => controller.abort()
    })
    $effect(() => {
      // Repeats a request that did not reach the server, once the server is back.
      if (connection.returns > 0) untrack(() => this.error?.status === 0 && this.again())
    })
    $effect(() => {
      activeQueries.add(this)
      return () => activeQueries.delete(this)
    })
  }

  /** Whether the reader waits for the answer. During a refresh, the last answer is still a good one. */
  get isAwaited(): boolean {
    return this.loading && !this.#isRefresh
  }

  #follow(answer: Promise<T> | undefined, controller: AbortController): void {
    this.#controller = controller
    this.loading = answer !== undefined
    this.#isRefresh = this.data !== undefined && activeRefresh.mark?.params === route.params
    if (answer === undefined) {
      this.data = undefined
      this.error = undefined
      return
    }
    this.startedMs = performance.now()
    answer.then(
      (data) => {
        if (controller.signal.aborted) return
        this.data = data
        this.error = undefined
        this.loading = false
      },
      (error: unknown) => {
        if (controller.signal.aborted) return
        this.error = asApiError(error)
        this.loading = false
      },
    )
  }

  /** Ends the request; the server ends its work, too. */
  stop(): void {
    this.#controller?.abort()
    this.loading = false
  }

  again(): void {
    this.#runs += 1
  }
}

/** Must be called while a component is created. `load` returns undefined when there is nothing to request. */
export const query = <T>(load: (signal: AbortSignal) => Promise<T> | undefined): Query<T> => new Query(load)
