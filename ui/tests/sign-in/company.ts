// Three nodes behind a round-robin proxy, with SSO, local users, and the data of two teams.

import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'vitest'
import { attribute, nanoseconds, post } from '../../shop/otlp.ts'
import { pushText } from '../harness.ts'
import { freePort } from '../ports.ts'
import { BINARY, launchServer, type TestServer } from '../server.ts'
import { close, listen, roundRobinProxy } from './http.ts'
import { CLIENT, TestProvider } from './provider.ts'

export const PASSWORD = 'correct horse'
const PASSWORD_HASH = '$2b$04$cl363OtxjPXg.X79Jr7XW.1Zt5Fa8wILvBpvnA2R3ZWPb2l80sHbS'
export const TRACE_ID = 'ab'.repeat(16)
export const PANELS = 20

const ROLE_BINDINGS = [
  { role: 'admin', groups: ['admins'], tenants: ['*'] },
  { role: 'editor', groups: ['shop'], selectors: ['{namespace="shop"}'], folders: ['Shop'] },
  { role: 'viewer', groups: ['bank'], selectors: ['{namespace="bank"}'] },
  { role: 'viewer', groups: ['viewers'] },
  { role: 'viewer', groups: ['testers'], tenants: ['staging', 'testing'] },
]

export class Company {
  url = ''
  /** The operator's service token. */
  token = ''
  provider!: TestProvider
  readonly nodes: TestServer[] = []
  readonly folder = mkdtempSync(join(tmpdir(), 'trefoil-sign-in-'))
  readonly #proxy = roundRobinProxy(this.nodes)

  async start(): Promise<void> {
    this.url = `http://127.0.0.1:${await listen(this.#proxy)}`
    this.provider = new TestProvider(`${this.url}/trefoil/api/v1/oidc/callback`)
    await this.provider.start()
    const gossipPorts = [await freePort(), await freePort(), await freePort()]
    const file = join(this.folder, 'trefoil.yaml')
    writeFileSync(file, JSON.stringify(this.#configuration(gossipPorts)))
    const create = 'token create --name operator --tenant fake --tenant staging --read --write --admin'.split(' ')
    this.token = execFileSync(BINARY, [...create, `-config.file=${file}`], { encoding: 'utf8', stdio: 'pipe' }).trim()
    for (const [at, port] of gossipPorts.entries()) {
      const own = [
        `common.ring.instance_id=node-${at}`,
        `memberlist.bind_port=${port}`,
        `server.grpc_listen_port=${await freePort()}`,
      ]
      this.nodes.push(await launchServer(own, [`-config.file=${file}`]))
    }
    await this.#ingest()
    await this.#createObjects()
  }

  async stop(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.end('SIGKILL').then(() => node.stop())))
    await Promise.all([close(this.#proxy), this.provider.stop()])
    rmSync(this.folder, { recursive: true, force: true })
  }

  operatorHeaders(tenant = 'fake'): Record<string, string> {
    return { Authorization: `Bearer ${this.token}`, 'X-Scope-OrgID': tenant }
  }

  /** The status with which each node answers a query that has these credentials. */
  statuses(headers: Record<string, string>): Promise<number[]> {
    return Promise.all(
      this.nodes.map(async ({ url }) => (await fetch(`${url}/loki/api/v1/labels`, { headers })).status),
    )
  }

  #configuration(gossipPorts: number[]): object {
    const user = (group: string) => ({ password_hash: PASSWORD_HASH, groups: [group] })
    return {
      auth_enabled: true,
      common: { storage: { filesystem: { chunks_directory: join(this.folder, 'bucket') } } },
      memberlist: { join_members: gossipPorts.map((port) => `127.0.0.1:${port}`) },
      ruler: { enable_api: true, poll_interval: '1s' },
      trefoil: {
        cluster_secret: 'secret of the test cluster',
        token_file: join(this.folder, 'tokens.json'),
        role_bindings: ROLE_BINDINGS,
        sign_in: {
          external_url: this.url,
          oidc: { issuer: this.provider.issuer, ...CLIENT },
          users: { 'local-admin': user('admins'), 'local-tester': user('testers') },
        },
      },
    }
  }

  /** Ingests a log line of each team, and a trace in which the shop calls the bank. */
  async #ingest(): Promise<void> {
    const ms = Date.now() - 60_000
    const teams = ['shop', 'bank']
    for (const namespace of [...teams, 'staging']) {
      const headers = this.operatorHeaders(teams.includes(namespace) ? 'fake' : namespace)
      await pushText(this.url, { namespace, service_name: `${namespace}-api` }, [[ms, `log of ${namespace}`]], headers)
    }
    const resourceSpans = teams.map((team, depth) => {
      const span = {
        traceId: TRACE_ID,
        spanId: String(depth + 1).repeat(16),
        parentSpanId: depth > 0 ? String(depth).repeat(16) : '',
        name: `span of ${team}`,
        kind: 2,
        startTimeUnixNano: nanoseconds(ms + 10 * depth),
        endTimeUnixNano: nanoseconds(ms + 90 - 10 * depth),
      }
      const attributes = [attribute('service.name', `${team}-api`), attribute('k8s.namespace.name', team)]
      return { resource: { attributes }, scopeSpans: [{ spans: [span] }] }
    })
    await post(`${this.url}/v1/traces`, { resourceSpans }, this.operatorHeaders())
  }

  async #createObjects(): Promise<void> {
    const headers = this.operatorHeaders()
    const rules = [{ alert: 'BankDown', expr: 'vector(1)', labels: { namespace: 'bank' } }]
    await post(`${this.url}/prometheus/config/v1/rules/operations`, { name: 'bank', interval: '5s', rules }, headers)
    const panels = Array.from({ length: PANELS }, (_, at) => ({
      id: at + 1,
      type: 'stat',
      title: `Panel ${at}`,
      gridPos: { x: (at % 6) * 4, y: Math.floor(at / 6) * 3, w: 4, h: 3 },
      datasource: { type: 'prometheus' },
      targets: [{ refId: 'A', expr: `vector(${700 + at})` }],
    }))
    const body = JSON.stringify({ title: 'Overview', uid: 'overview', panels })
    const saved = await fetch(`${this.url}/trefoil/api/v1/documents/dashboard/overview`, {
      method: 'PUT',
      headers,
      body,
    })
    expect(saved.ok, await saved.text()).toBe(true)
  }
}
