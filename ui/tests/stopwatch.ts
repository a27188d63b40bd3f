// Limits of time that also hold on a machine with other work.

import { availableParallelism, loadavg } from 'node:os'
import type { Page } from 'playwright-core'
import { expect } from 'vitest'

async function serverCpuMs(url: string): Promise<number> {
  const metrics = await (await fetch(`${url}/metrics`)).text()
  return 1000 * Number(/^process_cpu_seconds_total (\S+)$/m.exec(metrics)?.[1])
}

/** Processor time of the page's process since its start. */
async function pageCpuMs(page: Page): Promise<number> {
  const session = await page.context().newCDPSession(page)
  await session.send('Performance.enable')
  const { metrics } = await session.send('Performance.getMetrics')
  return 1000 * Number(metrics.find(({ name }) => name === 'ProcessTime')?.value)
}

/**
 * Starts to time a page of the server at `url`. The returned function checks the limit twice: against the processor time of
 * server and page, and against the time on the clock, which is divided by the number of processes that share a core.
 */
export async function startStopwatch(url: string): Promise<(page: Page, limitMs: number) => Promise<void>> {
  const serverStartMs = await serverCpuMs(url)
  const startMs = performance.now()
  return async (page, limitMs) => {
    const elapsedMs = performance.now() - startMs
    const processesPerCore = Math.max(1, (loadavg()[0] ?? 0) / availableParallelism())
    expect.soft(elapsedMs / processesPerCore, 'time on the clock').toBeLessThan(limitMs)
    const cpuMs = (await serverCpuMs(url)) - serverStartMs + (await pageCpuMs(page))
    expect.soft(cpuMs, 'processor time').toBeLessThan(limitMs)
  }
}
