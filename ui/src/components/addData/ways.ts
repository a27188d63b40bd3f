// The ways to send data, with commands that are complete for one server.

import { DEFAULT_TENANT } from '../../api/grants'

/** How a client reaches the server. */
export interface Target {
  /** With the path prefix, and without a slash at the end. */
  url: string
  /** Empty if clients need not name it. */
  tenant: string
  /** Empty if the server requires none. */
  token: string
  /** Empty unless the certificate is self-signed. */
  fingerprint: string
  version: string
}

export interface Step {
  title: string
  text: string
  code: string
}

export interface Way {
  name: string
  title: string
  steps: (target: Target) => Step[]
}

/** One word of a POSIX shell. */
const word = (text: string): string => (/^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`)

const quoted = (text: string): string => JSON.stringify(text)

type Part = string | false
const joined = (separator: string, parts: Part[]): string => parts.filter(Boolean).join(separator)
const lines = (...parts: Part[]): string => joined('\n', parts)
const continued = (...parts: Part[]): string => joined(' \\\n  ', parts)

/** The agent takes a URL with a path for the complete address of Loki's push API. */
const agentUrl = (url: string): string => (/[^/]\/[^/]/.test(url) ? `${url}/loki/api/v1/push` : url)

/** Options of `trefoil agent` with `--server`, or of the other commands with `--addr`. */
const options = (flag: '--server' | '--addr', { url, tenant, token, fingerprint }: Target): string =>
  joined(' ', [
    `${flag} ${word(flag === '--server' ? agentUrl(url) : url)}`,
    tenant && `--org-id ${word(tenant)}`,
    token && `--token ${word(token)}`,
    fingerprint && `--ca-cert ${word(fingerprint)}`,
  ])

const headersOf = ({ tenant, token }: Target): [name: string, value: string][] =>
  Object.entries({ ...(tenant && { 'X-Scope-OrgID': tenant }), ...(token && { Authorization: `Bearer ${token}` }) })

const imageOf = ({ version }: Target): string => `localhost/trefoil:${version}`

const buildImage = (target: Target, text: string): Step => ({
  title: 'Build the image',
  text,
  code: `docker build --file deploy/image/Containerfile --tag ${imageOf(target)} .`,
})

export const tokenCommand = (tenant: string): string =>
  `trefoil token create ${tenant ? `--tenant ${word(tenant)} ` : ''}--push --name senders`

const host = (target: Target): Step[] => [
  {
    title: 'Run the agent on the host',
    text: 'It sends the metrics and logs of the host and its containers, and needs no configuration. The agent is part of the program trefoil. Run it as root to read all logs.',
    code: `trefoil agent ${options('--server', target)}`,
  },
]

const files = (target: Target): Step[] => [
  {
    title: 'Load existing files',
    text: 'Name files, folders or archives. The log lines keep their timestamps, and stack traces stay together.',
    code: `trefoil load app.log ${options('--addr', target)}`,
  },
  {
    title: 'Follow a file',
    text: 'The agent sends each new log line, also after the file is rotated.',
    code: `trefoil agent ${options('--server', target)} app.log`,
  },
  {
    title: 'Send one line to try',
    text: 'Any Loki client can push to this URL.',
    code: continued(
      `curl ${word(`${target.url}/loki/api/v1/push`)} -H 'Content-Type: application/json'`,
      ...headersOf(target).map(([name, value]) => `-H ${word(`${name}: ${value}`)}`),
      `-d '{"streams":[{"stream":{"service_name":"hello"},"values":[["'$(date +%s)'000000000","my first line"]]}]}'`,
    ),
  },
]

const exporters = (target: Target): Step[] => [
  {
    title: 'List the exporters',
    text: 'Save this as agent.yaml, with a job for each Prometheus exporter or application that serves /metrics. The exporters of Redis (port 9121), PostgreSQL (9187), MySQL (9104) and nginx (9113) get a dashboard and alerts.',
    code: lines(
      'prometheus:',
      '  global: {scrape_interval: 15s}',
      '  scrape_configs:',
      '    - job_name: redis',
      '      static_configs: [{targets: ["127.0.0.1:9121"]}]',
    ),
  },
  {
    title: 'Scrape them with the agent',
    text: 'With a file, the agent collects only what the file names. It can run beside the agent of the host, because this command gives it its own port and directory.',
    code: continued(
      `trefoil agent ${options('--server', target)} -config.file=agent.yaml`,
      '--data exporters-data --set server.http_listen_port=9081',
    ),
  },
]

const docker = (target: Target): Step[] => [
  buildImage(target, 'Run this in a checkout of Trefoil, or use the image of your release in the next step.'),
  {
    title: 'Run the agent as a container',
    text: 'It sends the logs and metrics of all containers and of the Linux host. It only reads their files, and needs no access to the Docker socket.',
    code: continued(
      'docker run --detach --name trefoil-agent --restart unless-stopped',
      '--user 0 --network host --uts host --volume trefoil-agent:/data',
      '--volume /:/host:ro,rslave --volume /var/log:/var/log:ro',
      '--volume /var/lib/docker/containers:/var/lib/docker/containers:ro',
      `${imageOf(target)} agent ${options('--server', target)}`,
      '--set host_metrics.root_path=/host --set container_metrics.root_path=/host',
    ),
  },
]

const kubernetes = (target: Target): Step[] => [
  buildImage(
    target,
    'Run this in a checkout of Trefoil. Load the image into the nodes, as with kind load docker-image, or push it to your registry and set image.repository.',
  ),
  {
    title: 'Install the agents',
    text: 'The chart of the checkout runs an agent on each node. They send the logs and metrics of pods and nodes, events, and the state of workloads.',
    code: lines(
      target.token && `kubectl create secret generic trefoil-token --from-literal ${word(`token=${target.token}`)}`,
      continued(
        'helm install trefoil deploy/chart --set server.enabled=false --set agent.enabled=true',
        `--set ${word(`agent.client.url=${agentUrl(target.url)}`)}`,
        `--set-string ${word(`agent.tenant=${target.tenant || DEFAULT_TENANT}`)}`,
        target.token && '--set agent.tokenSecret=trefoil-token',
      ),
    ),
  },
]

function sdks(target: Target): Step[] {
  const headers = headersOf(target).map(([name, value]) => `${name}=${encodeURIComponent(value)}`)
  return [
    {
      title: 'Point the SDK at this server',
      text: 'The OpenTelemetry SDKs of all languages read these variables. Set them, and start your instrumented application.',
      code: lines(
        'export OTEL_SERVICE_NAME=my-service',
        `export OTEL_EXPORTER_OTLP_ENDPOINT=${word(`${target.url}/otlp`)}`,
        'export OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf',
        headers.length > 0 && `export OTEL_EXPORTER_OTLP_HEADERS=${word(headers.join(','))}`,
      ),
    },
  ]
}

const prometheus = ({ url, tenant, token }: Target): string =>
  lines(
    'remote_write:',
    `  - url: ${quoted(`${url}/api/v1/write`)}`,
    tenant && `    headers: {X-Scope-OrgID: ${quoted(tenant)}}`,
    token && `    authorization: {credentials: ${quoted(token)}}`,
  )

function collector(target: Target): string {
  const headers = headersOf(target).map(([name, value]) => `${name}: ${quoted(value)}`)
  return lines(
    'exporters:',
    '  otlphttp/trefoil:',
    `    endpoint: ${quoted(`${target.url}/otlp`)}`,
    headers.length > 0 && `    headers: {${headers.join(', ')}}`,
  )
}

function alloy({ url, tenant, token }: Target): string {
  const block = (component: string, path: string, tenantLine: string) =>
    lines(
      `${component} "trefoil" {`,
      '  endpoint {',
      `    url = ${quoted(url + path)}`,
      tenant && `    ${tenantLine}`,
      token && `    bearer_token = ${quoted(token)}`,
      '  }',
      '}',
    )
  return lines(
    block('prometheus.remote_write', '/api/v1/write', `headers = {"X-Scope-OrgID" = ${quoted(tenant)}}`),
    block('loki.write', '/loki/api/v1/push', `tenant_id = ${quoted(tenant)}`),
  )
}

const collectors = (target: Target): Step[] => [
  { title: 'Prometheus', text: 'Add this to prometheus.yml.', code: prometheus(target) },
  {
    title: 'OpenTelemetry Collector',
    text: 'Add this exporter, and name it in the pipelines for logs, metrics and traces.',
    code: collector(target),
  },
  { title: 'Alloy', text: 'Add these components, and name their receivers in forward_to.', code: alloy(target) },
]

/** The first one is the default. */
export const WAYS: [Way, ...Way[]] = [
  { name: 'host', title: 'Host', steps: host },
  { name: 'files', title: 'Log files', steps: files },
  { name: 'exporters', title: 'Exporters', steps: exporters },
  { name: 'docker', title: 'Docker', steps: docker },
  { name: 'kubernetes', title: 'Kubernetes', steps: kubernetes },
  { name: 'sdks', title: 'SDKs', steps: sdks },
  { name: 'collectors', title: 'Prometheus, Collector, Alloy', steps: collectors },
]

/** Whether `url` can only mean the host on which it is used. */
export const isLoopback = (url: string): boolean =>
  /^https?:\/\/(localhost|127(\.\d+){3}|\[::1\])(:\d+)?(\/|$)/i.test(url)
