// Lines as they arrive. They are drawn once a frame, and wait while somebody reads.

import { url } from '../../api/client'
import { withIds } from '../../api/lineId'
import { newestFirst, tailFrame, type Line } from '../../api/loki'
import { session } from '../../api/session.svelte'
import { incomplete } from '../../state/incomplete.svelte'
import { route } from '../../state/route.svelte'

/** Most lines that stay on screen, and that wait. */
const KEPT_MAX = 5000
const COUNTED_MAX = 2 * KEPT_MAX
const RETRY_MS = 2000
/** Lines of the recent past that a tail begins with. */
const HISTORY_MS = 3_600_000
const HISTORY_LINES = 200

export class Tail {
  lines = $state.raw<Line[]>([])
  waiting = $state(0)
  dropped = $state(0)
  paused = $state(false)
  error = $state('')
  #pending: Line[] = []
  #frame = 0
  /** Ends the notice about missing lines with the tail. */
  readonly #closing = new AbortController()
  #socket: WebSocket | undefined
  #retry: ReturnType<typeof setTimeout> | undefined
  /** Time from which lines may be missing, because the connection ended. */
  #brokenMs: number | undefined

  constructor(query: string) {
    this.#open(query, Date.now() - HISTORY_MS, HISTORY_LINES)
  }

  #receive(lines: Line[]): void {
    this.#pending.push(...lines)
    if (this.#pending.length > KEPT_MAX) {
      this.dropped += this.#pending.length - KEPT_MAX
      this.#pending = this.#pending.slice(-KEPT_MAX)
    }
    this.#frame ||= requestAnimationFrame(() => this.#draw())
  }

  #open(query: string, sinceMs: number, limit: number): void {
    // Browsers cannot set the header with the tenant when they open a websocket.
    const tenant = route.tenant || undefined
    const params = { query, limit, start: `${Math.round(sinceMs)}000000`, tenant, describe: 'true' }
    const address = new URL(url('loki/api/v1/tail', params), location.href)
    address.protocol = address.protocol.replace('http', 'ws')
    const socket = new WebSocket(address)
    this.#socket = socket
    // A new connection repeats lines, and numbers their copies alike.
    const counts = new Map<string, number>()
    socket.onopen = () => {
      this.error = ''
      this.#brokenMs = undefined
    }
    socket.onmessage = (event: MessageEvent<string>) => {
      const frame = tailFrame(event.data)
      this.dropped += frame.dropped
      incomplete.add(frame.warnings, this.#closing.signal)
      if (counts.size > COUNTED_MAX) for (const id of [...counts.keys()].slice(0, -KEPT_MAX)) counts.delete(id)
      this.#receive(withIds(frame.lines, counts))
    }
    socket.onclose = (event) => {
      if (this.#socket !== socket) return
      if (session.hasForm) void session.load()
      this.error = event.reason || 'The connection was lost. Reconnecting…'
      const sinceMs = (this.#brokenMs ??= Date.now() - RETRY_MS)
      this.#retry = setTimeout(() => this.#open(query, sinceMs, 1000), RETRY_MS)
    }
  }

  #draw(): void {
    this.#frame = 0
    const known = new Set(this.lines.map(({ id }) => id))
    this.#pending = this.#pending.filter(({ id }) => !known.has(id) && known.add(id))
    this.waiting = this.#pending.length
    if (this.paused || this.waiting === 0) return
    const fresh = this.#pending.toReversed()
    this.#pending = []
    this.waiting = 0
    this.lines = [...fresh, ...this.lines].slice(0, KEPT_MAX).sort(newestFirst)
  }

  pause(): void {
    this.paused = true
  }

  resume(): void {
    this.paused = false
    this.#draw()
  }

  close(): void {
    const socket = this.#socket
    this.#socket = undefined
    clearTimeout(this.#retry)
    cancelAnimationFrame(this.#frame)
    this.#closing.abort()
    socket?.close()
  }
}
