// The integrations that have a form.

interface Field {
  key: string
  title: string
  example?: string
  isSecret?: boolean
}

/** Forms by the name of their integration. No field is required here, because the section `global` can supply it. */
export const FORMS: Record<string, { title: string; fields: Field[] }> = {
  slack: {
    title: 'Slack',
    fields: [
      { key: 'api_url', title: 'Webhook URL', example: 'https://hooks.slack.com/services/…' },
      { key: 'channel', title: 'Channel (optional)', example: '#alerts' },
    ],
  },
  email: {
    title: 'Email',
    fields: [
      { key: 'to', title: 'To', example: 'team@example.org' },
      { key: 'from', title: 'From', example: 'trefoil@example.org' },
      { key: 'smarthost', title: 'SMTP server', example: 'smtp.example.org:587' },
      { key: 'auth_username', title: 'User (optional)' },
      { key: 'auth_password', title: 'Password (optional)', isSecret: true },
    ],
  },
  pagerduty: {
    title: 'PagerDuty',
    fields: [{ key: 'routing_key', title: 'Integration key (Events API v2)', isSecret: true }],
  },
  msteamsv2: {
    title: 'Microsoft Teams',
    fields: [{ key: 'webhook_url', title: 'Workflow URL', example: 'https://…' }],
  },
  webhook: { title: 'Webhook', fields: [{ key: 'url', title: 'URL', example: 'https://…' }] },
}
