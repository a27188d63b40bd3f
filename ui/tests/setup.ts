// Once for a run: a browser, and a server with an hour of the shop. Payments fail for some minutes before its end.

import { existsSync } from 'node:fs'
import { chromium } from 'playwright-core'
import type { TestProject } from 'vitest/node'
import { pushShop } from '../shop/push.ts'
import type { ShopOptions } from '../shop/shop.ts'
import { CHROMIUM, launchServer } from './server.ts'

/** Chromium without the windows of a browser. Scenes take a quarter less processor time with it. */
const HEADLESS_SHELL = '/usr/bin/chromium-headless-shell'
export const BROWSER_OPTIONS = {
  executablePath: !process.env.CHROMIUM && existsSync(HEADLESS_SHELL) ? HEADLESS_SHELL : CHROMIUM,
  args: ['--no-sandbox', '--disable-dev-shm-usage', '--disable-gpu'],
}

declare module 'vitest' {
  interface ProvidedContext {
    browser: string
    shopUrl: string
    shopOptions: ShopOptions
  }
}

export default async function setup({ provide }: TestProject): Promise<() => Promise<void>> {
  const endMs = Math.floor(Date.now() / 60_000) * 60_000
  const incident = { startMs: endMs - 25 * 60_000, endMs: endMs - 8 * 60_000 }
  const options: ShopOptions = { startMs: endMs - 3_600_000, endMs, incident, rate: 40 }
  const [server, browser] = await Promise.all([launchServer(), chromium.launchServer(BROWSER_OPTIONS)])
  await pushShop(server.url, options)
  provide('browser', browser.wsEndpoint())
  provide('shopUrl', server.url)
  provide('shopOptions', options)
  return async () => {
    await browser.close()
    await server.stop()
  }
}
