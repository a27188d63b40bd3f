import { connect, createServer, type Server, type Socket } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { openPage, openShop } from './harness.ts'
import { freePort } from './ports.ts'

/** A way to a server that can be cut and mended. */
class Way {
  readonly #target: URL
  readonly #sockets = new Set<Socket>()
  #server: Server | undefined
  readonly port: number

  constructor(url: string, port: number) {
    this.port = port
    this.#target = new URL(url)
  }

  async open(): Promise<void> {
    const server = createServer((socket) => {
      const other = connect(Number(this.#target.port), this.#target.hostname)
      for (const [one, next] of [
        [socket, other],
        [other, socket],
      ] as const) {
        this.#sockets.add(one)
        one.on('error', () => next.destroy()).on('close', () => next.destroy())
        one.pipe(next)
      }
    })
    await new Promise<void>((resolve) => server.listen(this.port, '127.0.0.1', resolve))
    this.#server = server
  }

  cut(): void {
    this.#server?.close()
    for (const socket of this.#sockets) socket.destroy()
    this.#sockets.clear()
  }
}

test('while the server is down, the page keeps its numbers and says so, and then resumes', async () => {
  const shop = openShop()
  const way = new Way(shop.url, await freePort())
  await way.open()
  onTestFinished(() => way.cut())
  const page = await openPage(`http://127.0.0.1:${way.port}/ui/home?from=${shop.startMs}&to=${shop.endMs}`)
  const payment = page.getByRole('row', { name: /^payment [\d.]+\/s/ })
  await payment.waitFor()

  // The other pages are loaded, too, so that they open without the server.
  const logsUrl = () =>
    page.evaluate(() => performance.getEntriesByType('resource').find(({ name }) => name.endsWith('/Logs.js'))?.name)
  await expect.poll(logsUrl).toBeDefined()
  // The files that it imports may still be on their way.
  await page.evaluate(`import('${await logsUrl()}').then(() => true)`)
  way.cut()
  await page.getByRole('button', { name: 'Refresh', exact: true }).click()
  await page.getByText('The server has been unreachable since').waitFor()
  expect(await payment.isVisible()).toBe(true)
  expect(await page.getByText('No service sent any').count()).toBe(0)
  await page.getByRole('link', { name: 'Logs', exact: true }).click()
  await page.getByRole('textbox', { name: 'Query' }).waitFor()

  await way.open()
  await page.locator('[data-editor=ready]').waitFor()
  await expect.poll(() => page.getByText('The server has been unreachable since').count()).toBe(0)
})
