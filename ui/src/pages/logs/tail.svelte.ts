// Lines as they arrive. They are drawn once a frame, and wait while somebody reads.

import { url } from '../../api/client'
import { tailFrame, withIds, type Line } from '../../api/loki'
import { session } from '../../api/session.svelte'
import { incomplete } from '../../state/incomplete.svelte'
import { route } from '../../state/route.svelte'

/** Most lines that stay on screen, and that wait. */
const KEPT_MAX = 5000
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
    const params = { query, limit, start: `${Math.round(sinceMs)}000000`, tenant }
    const address = new URL(url('loki/api/v1/tail', params), location.href)
    address.protocol = address.protocol.replace('http', 'ws')
    const socket = new WebSocket(address)
    this.#socket = socket
    socket.onopen = () => {
      this.error = ''
      this.#brokenMs = undefined
    }
    socket.onmessage = (event: MessageEvent<string>) => {
      const frame = tailFrame(event.data)
      this.dropped += frame.dropped
      incomplete.add(frame.warnings, this.#closing.signal)
      this.#receive(frame.lines)
    }
    socket.onclose = (event) => {
      if (this.#socket !== socket) return
      if (session.isEnabled) void session.load()
      this.error = event.reason || 'The connection was lost. Reconnecting…'
      const sinceMs = (this.#brokenMs ??= Date.now() - RETRY_MS)
      this.#retry = setTimeout(() => this.#open(query, sinceMs, 1000), RETRY_MS)
    }
  }

  #draw(): void {
    this.#frame = 0
    const known = new Set(this.lines.slice(0, this.#pending.length + 1000).map((line) => line.ns + line.text))
    this.#pending = this.#pending.filter((line) => !known.has(line.ns + line.text))
    this.waiting = this.#pending.length
    if (this.paused || this.waiting === 0) return
    const fresh = this.#pending.toReversed()
    this.#pending = []
    this.waiting = 0
    const all = [...fresh, ...this.lines].slice(0, KEPT_MAX)
    all.sort((a, b) => (a.ns === b.ns ? 0 : a.ns < b.ns ? 1 : -1))
    this.lines = withIds(all)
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
