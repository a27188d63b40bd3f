// Ports for the servers of scenes, from the range of TypeScript. tests/harness/ports.py lists the ranges of all languages.

import { once } from 'node:events'
import { createServer, type Server } from 'node:net'

const [FIRST, LAST] = [25_000, 27_999]
const BLOCK_PORTS = 20

async function tryListen(port: number): Promise<Server | undefined> {
  const server = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1')
  return once(server, 'listening').then(
    () => server,
    () => undefined,
  )
}

/** A process reserves a block of ports by listening on the first of them until it ends. */
async function* freePorts(): AsyncGenerator<number, undefined> {
  for (let first = FIRST; first <= LAST; first += BLOCK_PORTS) {
    const reservation = await tryListen(first)
    if (!reservation) continue
    reservation.unref()
    for (let port = first + 1; port < first + BLOCK_PORTS; port += 1) {
      const probe = await tryListen(port)
      if (!probe) continue
      await once(probe.close(), 'close')
      yield port
    }
  }
}

const ports = freePorts()

/** A port on which nothing listens, and which no other test gets before this process ends. */
export async function freePort(): Promise<number> {
  const { value: port } = await ports.next()
  if (port === undefined) throw new Error(`no port from ${FIRST} to ${LAST} can be reserved`)
  return port
}
