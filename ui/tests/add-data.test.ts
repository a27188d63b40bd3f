// A new user follows the page Add data. Its commands run as they are shown, in a shell.

import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import type { Page } from 'playwright-core'
import { expect, onTestFinished, test } from 'vitest'
import { attribute, post } from '../shop/otlp.ts'
import type { GroupDefinition, RuleGroup } from '../src/api/alerts.ts'
import type { DocumentEntry } from '../src/api/documents.ts'
import { violations } from './axe.ts'
import { expectNoErrors, openPage, startServer } from './harness.ts'
import { button, countClicks, PATIENTLY, startSlack, type } from './journey.ts'
import { statText } from './panels.ts'
import { BINARY, launchServer } from './server.ts'

const DISK_ALERT = 'A disk is almost full'

/** A working directory, and an environment in which `trefoil` is the program under test. */
function makeShell(): { cwd: string; env: NodeJS.ProcessEnv } {
  const cwd = mkdtempSync(join(tmpdir(), 'trefoil-add-data-'))
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }))
  symlinkSync(resolve(BINARY), join(cwd, 'trefoil'))
  return { cwd, env: { PATH: `${cwd}:${process.env.PATH}`, HOME: cwd } }
}

/** Runs an agent until the end of the test. Its status port is fixed, and other tests run at the same time. */
function startAgent(command: string, shell: ReturnType<typeof makeShell>): void {
  const agent = spawn('sh', ['-c', `exec ${command} --set server.http_listen_port=0`], { ...shell, stdio: 'ignore' })
  const ended = once(agent, 'exit')
  onTestFinished(async () => void (agent.kill('SIGKILL'), await ended))
}

const commandOf = (page: Page, title: string) =>
  page.getByRole('heading', { name: title }).locator('..').locator('pre').innerText()

async function groupsOf(url: string): Promise<GroupDefinition[]> {
  const { data } = (await (await fetch(`${url}/trefoil/api/v1/rules`)).json()) as { data: { groups: RuleGroup[] } }
  return data.groups.map(({ definition }) => definition)
}

async function saveGroup(url: string, namespace: string, group: GroupDefinition): Promise<void> {
  const body = JSON.stringify(group)
  const response = await fetch(`${url}/prometheus/config/v1/rules/${namespace}`, { method: 'POST', body })
  expect(response.ok, await response.text()).toBe(true)
}

/** Titles of the panels that explain why they are empty. Undefined while a panel has no answer. */
function emptyPanels(page: Page): Promise<string[] | undefined> {
  return page.locator('.grid section').evaluateAll((panels) => {
    if (panels.length === 0 || panels.some((panel) => panel.querySelector('.late'))) return undefined
    return panels.filter((panel) => panel.querySelector('.none, .fault')).map((panel) => panel.ariaLabel ?? '')
  })
}

test('one command leads to a host dashboard in three clicks, and to a disk alert in Slack in ten', async () => {
  const [slack, server] = await Promise.all([startSlack(), launchServer([], [], true)])
  onTestFinished(() => server.stop())
  const { url } = server
  // Panels are queried only when they are seen.
  const page = await openPage(`${url}/`, { bypassCSP: true, viewport: { width: 1280, height: 1300 } })
  const clicks = await countClicks(page)
  await page.getByRole('link', { name: 'See how to send data' }).click()
  await button(page, 'Copy: Run the agent on the host').click()
  const startedMs = Date.now()
  startAgent(await commandOf(page, 'Run the agent on the host'), makeShell())
  await page.getByRole('listitem', { name: 'Metrics' }).getByText('Jobs:').waitFor()
  await page.getByRole('link', { name: 'Hosts', exact: true }).click()
  // The host of the test may have idle disks, and a kernel without pressure.
  const mayBeEmpty = existsSync('/proc/pressure/cpu') ? /^Disk latency/ : /^Disk latency|waiting/
  const missing = async () => (await emptyPanels(page))?.filter((title) => !mayBeEmpty.test(title))
  await expect.poll(missing, PATIENTLY).toEqual([])
  expect(Date.now() - startedMs).toBeLessThan(120_000)
  expect(await clicks()).toBe(3)

  await page.getByRole('button', { name: /^Alerts 0 of/ }).click()
  const disk = page.getByRole('listitem', { name: DISK_ALERT })
  await button(page, 'New receiver').click()
  await type(page.getByLabel('Webhook URL'), `${slack.url}/team`)
  await button(page, 'Send a test').click()
  await page.getByText('✓ slack[0] got the test').waitFor()
  await type(disk.getByRole('spinbutton'), '0.01')
  await disk.getByText(/^Would (not )?have fired/).waitFor()
  expect(await violations(page)).toEqual([])
  await button(disk, 'Enable').click()
  await disk.getByText('✓ enabled').waitFor()
  expect(await clicks()).toBeLessThanOrEqual(10)
  await page.goto('about:blank')

  const [group] = await groupsOf(url)
  expect(group?.rules).toMatchObject([{ expr: expect.stringContaining('> 0.0001') }])
  // The scene does not wait for the pending period.
  const rules = group?.rules.map((rule) => ({ ...rule, for: '0s' })) ?? []
  await saveGroup(url, 'integrations', { name: 'hosts', interval: '2s', rules })
  await expect
    .poll(() => slack.messages[1], PATIENTLY)
    .toMatchObject({ path: '/team', title: expect.stringContaining('Disk'), text: expect.stringMatching(/% full/) })
  expectNoErrors(page)
})

test('with only the metrics of a host, Home leads to a dashboard that is edited as a copy, and Alerts offers rules', async () => {
  const { url } = await startServer()
  const nowMs = Date.now()
  const gauge = (name: string, asDouble: number) => ({
    name,
    gauge: {
      dataPoints: Array.from({ length: 20 }, (_, at) => ({
        timeUnixNano: `${nowMs - (20 - at) * 60_000}000000`,
        asDouble,
      })),
    },
  })
  const metrics = [gauge('node_memory_MemAvailable_bytes', 20), gauge('node_memory_MemTotal_bytes', 100)]
  await post(`${url}/v1/metrics`, {
    resourceMetrics: [
      { resource: { attributes: [attribute('service.instance.id', 'web-1')] }, scopeMetrics: [{ metrics }] },
    ],
  })
  const expr = 'node_filesystem_avail_bytes / node_filesystem_size_bytes < 0.1'
  await saveGroup(url, 'own', { name: 'own', rules: [{ alert: 'OurDiskRule', expr }] })
  const page = await openPage(`${url}/ui/home`, { viewport: { width: 1280, height: 1300 } })
  await page.getByRole('link', { name: 'Hosts', exact: true }).click()
  await page.getByRole('row', { name: 'web-1 80% 100 B' }).waitFor()
  await page.getByText(/^Panels without data: .*Time since boot/).click()
  await page.locator('details').getByText('needs the collector stat').waitFor()
  await button(page, 'Edit a copy').click()
  await page.getByText('You are editing the copy').waitFor()
  const { documents } = (await (await fetch(`${url}/trefoil/api/v1/documents/dashboard`)).json()) as {
    documents: DocumentEntry[]
  }
  const automatic = documents.filter(
    ({ name, uid = name, tags }) => uid === 'integration-hosts' || tags?.includes('integration'),
  )
  expect([documents.length, automatic.map(({ title }) => title)]).toEqual([2, ['Hosts']])

  // The dashboard takes its refresh out of the address when it is left, which must not lead back to it.
  await page.getByText('Every 30 s').first().waitFor()
  await page.getByRole('link', { name: 'Alerts', exact: true }).click()
  await page.getByText('Refresh off').first().waitFor()
  await page.getByRole('button', { name: /^Hosts \d of/ }).click()
  await page.getByRole('listitem', { name: DISK_ALERT }).getByText('OurDiskRule').waitFor()
  const memory = page.getByRole('listitem', { name: /memory/ })
  await memory.getByText('Would not have fired').waitFor()
  await memory.getByRole('spinbutton').fill('70')
  await memory.getByText('Would have fired once').waitFor()
  await button(page, 'Enable all').click()
  await button(page, 'Save all').waitFor()
  const memoryRules = async () =>
    (await groupsOf(url)).flatMap(({ rules }) => rules).filter((rule) => rule.expr.includes('MemTotal'))
  expect(await memoryRules()).toMatchObject([{ expr: expect.stringContaining('> 0.7') }])
  await button(memory, 'Disable').click()
  await button(memory, 'Enable').waitFor()
  expect(await memoryRules()).toEqual([])
  expectNoErrors(page)
})

test('the commands for log files have the path prefix, the tenant and the token of the server', async () => {
  const shell = makeShell()
  const run = (command: string) => execFileSync('sh', ['-c', command], { ...shell, encoding: 'utf8', stdio: 'pipe' })
  const password = run('trefoil token create --tenant shop --read --push --name browser').trim()
  const tokenFile = `trefoil.token_file=${shell.cwd}/data/tokens.json`
  const server = await startServer(['trefoil.require_token=true', tokenFile, 'server.http_path_prefix=/o11y'])
  const page = await openPage(`${server.url}/ui/add-data?view=files`)
  await page.getByLabel('Token', { exact: true }).fill(password)
  await button(page, 'Sign in').click()
  await page.getByRole('button', { name: 'User menu: browser' }).waitFor()
  await page.getByLabel('Token', { exact: true }).fill(run(await commandOf(page, 'Create a token')))
  const logs = page.getByRole('listitem', { name: 'Logs' })

  writeFileSync(
    join(shell.cwd, 'app.log'),
    `${new Date(Date.now() - 2 * 3_600_000).toISOString()} the shop has started\n`,
  )
  // A running server reads new tokens within a second.
  const load = await commandOf(page, 'Load existing files')
  await expect.poll(() => run(`${load} 2>&1`), { interval: 500 }).toContain('1 line')
  await logs.getByText('2 h ago').waitFor()
  run(await commandOf(page, 'Send one line to try'))
  await logs.getByText('Services: app, hello').waitFor()
  writeFileSync(join(shell.cwd, 'app.log'), 'the shop is open\n')
  startAgent(await commandOf(page, 'Follow a file'), shell)
  await logs.getByText('Hosts:').waitFor()
  expectNoErrors(page)
})

test('the steps for exporters lead to the dashboard of Redis', async () => {
  const exporter = createServer((_, response) => response.setHeader('Content-Type', 'text/plain').end('redis_up 1\n'))
  await once(exporter.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void exporter.close())
  const [{ url }, shell] = [await startServer(), makeShell()]
  const page = await openPage(`${url}/ui/add-data?view=exporters`)
  const file = await commandOf(page, 'List the exporters')
  writeFileSync(join(shell.cwd, 'agent.yaml'), file.replace('9121', String((exporter.address() as AddressInfo).port)))
  startAgent(await commandOf(page, 'Scrape them with the agent'), shell)
  await page.getByRole('link', { name: 'Redis', exact: true }).click()
  expect(await statText(page, 'Status')).toBe('Up')
  expectNoErrors(page)
})

test('rejected data is listed with an example', async () => {
  const { url } = await startServer()
  const logRecords = [{ body: { stringValue: 'stored' } }, { flags: 'sampled' }, { flags: 'sampled' }]
  const body = JSON.stringify({ resourceLogs: [{ scopeLogs: [{ logRecords }] }] })
  await fetch(`${url}/v1/logs`, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body })
  const page = await openPage(`${url}/ui/add-data`)
  const text = await page.getByRole('region', { name: 'Rejected data' }).getByRole('listitem').innerText()
  expect(text).toContain('2 log lines: invalid record')
  expect(text).toContain('"sampled"')
  expectNoErrors(page)
})
