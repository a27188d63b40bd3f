// npm run clicks: random clicks, keys and texts while the server is stopped and started. No page may become blank or
// report an error, and unsaved work must stay. SECONDS is the length, SEED another order.

import type { Page } from 'playwright-core'
import { expect, onTestFailed, onTestFinished, test } from 'vitest'
import { pushShop } from '../shop/push.ts'
import { Random } from '../shop/random.ts'
import { expectNoErrors, openPage } from './harness.ts'
import { launchServer, type TestServer } from './server.ts'

const SECONDS = Number(process.env.SECONDS ?? 60)
const SEED = Number(process.env.SEED ?? 1)

/** Steps after which the server is stopped or started, at most. */
const STEPS_MAX = 25
/** A page may be blank for so long while it waits for its first answer. */
const BLANK_MS_MAX = 10_000
const LAST_STEPS = 30

/** The elements to click, except those that discard unsaved work or leave the UI. */
const CLICKABLE =
  'a[href], button, summary, select, input, textarea, [role=tab], [role=row], [role=option], [role=button], canvas, .u-over'
const LEFT_OUT = /^(cancel|discard|undo|redo|save|delete|remove|restore|import)\b/i

const DASHBOARD = {
  title: 'Clicks',
  time: { from: 'now-1h', to: 'now' },
  templating: { list: [{ name: 'job', type: 'query', query: 'label_values(job)', includeAll: true, multi: true }] },
  panels: [
    {
      id: 1,
      type: 'timeseries',
      title: 'Requests',
      gridPos: { x: 0, y: 0, w: 12, h: 8 },
      targets: [
        { refId: 'A', expr: 'sum by (job) (rate(http_server_request_duration_seconds_count{job=~"$job"}[5m]))' },
      ],
    },
    {
      id: 2,
      type: 'table',
      title: 'Errors',
      gridPos: { x: 12, y: 0, w: 12, h: 8 },
      datasource: { type: 'loki' },
      targets: [{ refId: 'A', expr: 'sum by (service_name) (count_over_time({service_name=~".+"}[5m]))' }],
    },
    { id: 3, type: 'row', title: 'More', collapsed: true, gridPos: { x: 0, y: 8, w: 24, h: 1 }, panels: [] },
  ],
}

interface Target {
  at: number
  name: string
  kind: string
}

/** The elements that can be clicked now, by their position among all such elements. */
const targetsOf = (page: Page): Promise<Target[]> =>
  page.evaluate(
    ([selector, leftOut]) =>
      [...document.querySelectorAll<HTMLElement>(selector)].flatMap((element, at) => {
        const box = element.getBoundingClientRect()
        const [x, y] = [box.left + box.width / 2, box.top + box.height / 2]
        const top = document.elementFromPoint(x, y)
        const isReached = top !== null && (element.contains(top) || top.contains(element))
        const link = element.closest('a')
        const isOutside = link !== null && (link.target === '_blank' || link.origin !== location.origin)
        const name = (element.getAttribute('aria-label') ?? element.innerText ?? '').trim().slice(0, 60)
        if (!isReached || isOutside || element.matches(':disabled, [type=file]')) return []
        if (new RegExp(leftOut, 'i').test(name)) return []
        return [{ at, name, kind: element.tagName.toLowerCase() }]
      }),
    [CLICKABLE, LEFT_OUT.source] as const,
  )

// Without the letter of undo, which is a shortcut outside of texts.
const TEXTS = ['payment', '{service_name="payment"} |= "a"', 'rate(a[5m])', '{', '5']
const KEYS = [
  'j',
  'k',
  'Enter',
  'Escape',
  'Tab',
  'g l',
  'g h',
  'g m',
  'g t',
  'g b',
  'g a',
  'g e',
  'g o',
  'g s',
  '?',
  'Control+k',
  'x',
  'r',
]

/** One random step, in words. */
async function step(page: Page, random: Random): Promise<string> {
  const chance = random.next()
  if (chance < 0.06) {
    const back = random.chance(0.7)
    await (back ? page.goBack({ timeout: 2000 }) : page.goForward({ timeout: 2000 })).catch(() => null)
    return back ? 'back' : 'forward'
  }
  if (chance < 0.2) {
    const keys = random.pick(KEYS)
    for (const key of keys.split(' ')) await page.keyboard.press(key)
    return `keys ${keys}`
  }
  const targets = await targetsOf(page)
  if (targets.length === 0) {
    await page.keyboard.press('Escape')
    return 'nothing to click'
  }
  // Links of the rail are few, but lead everywhere.
  const places = targets.filter((one) => one.kind === 'a')
  const { at, name, kind } = random.pick(random.chance(0.25) && places.length > 0 ? places : targets)
  const element = page.locator(CLICKABLE).nth(at)
  const options = { timeout: 1000 }
  if (kind === 'select') {
    const count = await element.locator('option').count()
    await element.selectOption({ index: random.int(0, Math.max(0, count - 1)) }, options).catch(() => [])
  } else {
    await element.click({ ...options, force: true }).catch(() => undefined)
    if (kind === 'input' || kind === 'textarea') await page.keyboard.type(random.pick(TEXTS))
  }
  return `${kind} “${name}”`
}

/** Whether the open page shows something. */
const isBlank = (page: Page): Promise<boolean> =>
  page.evaluate(() => {
    const main = document.querySelector('main')
    return main === null || (main.innerText.trim() === '' && main.querySelector('canvas, svg, input') === null)
  })

async function makeServer(): Promise<TestServer> {
  const server = await launchServer()
  onTestFinished(() => server.stop())
  const endMs = Math.floor(Date.now() / 60_000) * 60_000
  const incident = { startMs: endMs - 25 * 60_000, endMs: endMs - 8 * 60_000 }
  await pushShop(server.url, { startMs: endMs - 3_600_000, endMs, incident, rate: 20 })
  for (const name of ['clicks', 'work']) {
    const put = await fetch(`${server.url}/trefoil/api/v1/documents/dashboard/${name}`, {
      method: 'PUT',
      body: JSON.stringify({ ...DASHBOARD, title: name }),
    })
    expect(put.status).toBe(204)
  }
  return server
}

test('random clicks while the server comes and goes', async () => {
  const random = new Random(SEED)
  const server = await makeServer()
  const page = await openPage(`${server.url}/ui/dashboards?dashboard=work&edit=1`)
  page.on('dialog', (dialog) => void dialog.dismiss().catch(() => undefined))
  const steps: string[] = []
  const note = (text: string) => steps.push(`${steps.length} ${text} → ${new URL(page.url()).pathname}`)
  // Unsaved work: a panel is removed, which no random step brings back.
  const errors = page.getByRole('region', { name: 'Errors', exact: true })
  await errors.hover()
  await errors.getByRole('button', { name: 'More: Errors' }).click()
  await page.getByRole('button', { name: 'Remove', exact: true }).click()
  const undo = page.getByRole('button', { name: 'Undo', exact: true })

  onTestFailed(() => console.error(`seed ${SEED}, last steps:\n${steps.slice(-LAST_STEPS).join('\n')}`))
  const check = async () => {
    await expect.poll(() => isBlank(page), { timeout: BLANK_MS_MAX }).toBe(false)
    expectNoErrors(page)
  }
  const untilMs = Date.now() + SECONDS * 1000
  let returns = 0
  while (Date.now() < untilMs) {
    for (let left = random.int(5, STEPS_MAX); left > 0; left -= 1) {
      note(await step(page, random))
      await check()
    }
    const signal = random.pick(['SIGTERM', 'SIGKILL'] as const)
    await server.end(signal)
    note(`server ends by ${signal}`)
    for (let left = random.int(3, STEPS_MAX); left > 0; left -= 1) {
      note(await step(page, random))
      await check()
    }
    await server.start()
    returns += 1
    note('server is back')
    await expect.poll(() => page.getByText('The server has been unreachable since').count()).toBe(0)
    await check()
    const openWork = async () => {
      // The page may load itself again when the server is back, and then shows what was open before.
      await page.evaluate(() => {
        if (location.search.includes('dashboard=work')) return
        history.pushState(null, '', 'dashboards?dashboard=work&edit=1')
        dispatchEvent(new PopStateEvent('popstate'))
      })
      return undo.and(page.locator(':enabled')).count()
    }
    await expect.poll(() => openWork().catch(() => 0), { message: 'unsaved work' }).toBe(1)
    expect(await errors.count()).toBe(0)
    await check()
  }
  console.log(`${steps.length} steps, the server came back ${returns} times`)
})
