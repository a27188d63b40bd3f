// The YAML of proposed rules, and a template for each kind of ingest rule.

function valueText(value: unknown): string {
  if (typeof value !== 'string' || /[^ -~]/.test(value)) return JSON.stringify(value)
  const isPlain = /^([a-z][\w-]*|\d+[dh])$/.test(value) && !/^(true|false|null|yes|no|on|off|y|n)$/.test(value)
  return isPlain ? value : `'${value.replaceAll("'", "''")}'`
}

const FIRST_KEYS = ['name', 'signal', 'selector', 'action']
const rank = (key: string) => [...FIRST_KEYS, key].indexOf(key)

/** One line for each key. The YAML library would be several times as large as this page. */
export const yamlText = (rule: object, indent = ''): string =>
  Object.entries(rule)
    .sort(([a], [b]) => rank(a) - rank(b))
    .map(([key, value]) => `${key}: ${valueText(value)}`)
    .join(`\n${indent}`)

export const retentionText = (entries: object[]): string =>
  ['compactor: {retention_enabled: true}', 'limits_config:', '  retention_stream:']
    .concat(entries.map((entry) => `    - ${yamlText(entry, '      ')}`))
    .join('\n')

const template = (name: string, signal: string, selector: string, action: string, ...lines: string[]) =>
  [yamlText({ name, signal, selector, action }), ...lines, ''].join('\n')

const STREAM = '{service_name="my-service"}'
const RESOURCE = 'resource.service.name = "my-service"'

export const TEMPLATES: Record<string, string> = {
  'Drop log lines': template('drop-health-checks', 'logs', `${STREAM} |= "/health"`, 'drop'),
  'Drop metrics': template('drop-metrics', 'metrics', '{__name__=~"my_metric_.+"}', 'drop'),
  'Drop spans': template('drop-spans', 'traces', `{ ${RESOURCE} && name = "GET /health" }`, 'drop'),
  'Sample log lines': template(
    'sample-debug',
    'logs',
    `${STREAM} | detected_level="debug"`,
    'sample',
    'rate: 0.1 # the share that is kept',
  ),
  'Sample traces': template(
    'sample-successes',
    'traces',
    `{ ${RESOURCE} && status != error }`,
    'sample',
    'rate: 0.1 # the share that is kept',
  ),
  'Parse log lines': template(
    'parse-user',
    'logs',
    STREAM,
    'parse',
    'stages:',
    '  - json: {expressions: {user: user}}',
    '  - structured_metadata: {user: user}',
  ),
  'Relabel metrics': template(
    'remove-pod',
    'metrics',
    '{job="my-job"}',
    'relabel',
    'relabel_configs:',
    '  - {action: labeldrop, regex: pod}',
  ),
  'Transform spans with OTTL': template(
    'remove-statements',
    'traces',
    `{ ${RESOURCE} }`,
    'transform',
    'statements:',
    '  - delete_key(span.attributes, "db.statement")',
  ),
  'Mask values': template('mask-secrets', 'logs', STREAM, 'mask', 'fields: [password]', 'values: [card, email, ip]'),
  'Hash values': template('hash-users', 'traces', `{ ${RESOURCE} }`, 'hash', 'fields: [user.id]'),
}
