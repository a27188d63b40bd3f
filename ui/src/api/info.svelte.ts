// Facts about the server that the whole UI needs, read once at the start.

import { route } from '../state/route.svelte'
import { asApiError, type ApiError } from './client'
import { fetchStart, type ServerStart } from './server'

class Server {
  start = $state.raw<ServerStart | undefined>()
  error = $state.raw<ApiError | undefined>()

  async load(): Promise<void> {
    const { tenant } = route
    this.error = undefined
    try {
      const start = await fetchStart()
      if (tenant !== route.tenant) return
      this.start = start
      this.error = undefined
    } catch (error) {
      // The last known facts about the server are kept while it is down.
      if (!this.start) this.error = asApiError(error)
    }
  }

  has(feature: string): boolean {
    return this.start?.features.includes(feature) ?? false
  }

  /** Whether nothing has arrived yet; false while it is unknown. */
  get isEmpty(): boolean {
    const newest = this.start?.newestNs
    return newest !== undefined && !newest.logs && !newest.metrics && !newest.traces
  }
}

export const server = new Server()
