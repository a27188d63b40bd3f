// Requests that fail with an exception, as the OpenTelemetry agent for Java reports them.

import { attribute, nanoseconds, post } from '../shop/otlp.ts'

const STACK_TRACE = `java.lang.NullPointerException: customer is null
\tat com.shop.OrderService.total(OrderService.java:42)
\tat com.shop.OrderController.create(OrderController.java:17)
\tat org.springframework.web.servlet.FrameworkServlet.service(FrameworkServlet.java:885)
\tat org.apache.catalina.core.ApplicationFilterChain.doFilter(ApplicationFilterChain.java:149)
\tat java.base/java.lang.Thread.run(Thread.java:1583)
Caused by: java.lang.IllegalStateException: the cache is empty
\tat com.shop.CustomerCache.get(CustomerCache.java:9)
\t... 5 more`

const attributes = (values: Record<string, string>) =>
  Object.entries(values).map(([key, value]) => attribute(key, value))

const EXCEPTION = attributes({
  'exception.type': 'java.lang.NullPointerException',
  'exception.message': 'customer is null',
  'exception.stacktrace': STACK_TRACE,
})

/** Pushes `count` traces with a log line each, ten seconds apart, of which the last begins at `lastMs`. */
export async function pushExceptions(url: string, lastMs: number, count: number, version = '1.9.0'): Promise<void> {
  const resource = (name: string) => ({ attributes: attributes({ 'service.name': name, 'service.version': version }) })
  for (let at = 0; at < count; at += 1) {
    const ms = lastMs - at * 10_000
    const traceId = ms.toString(16).padStart(32, 'a')
    const user = attribute('user.id', `user-${at % 2}`)
    const span = (depth: number, name: string, kind: number) => ({
      traceId,
      spanId: String(depth).repeat(16),
      parentSpanId: depth > 1 ? String(depth - 1).repeat(16) : '',
      name,
      kind,
      startTimeUnixNano: nanoseconds(ms + depth),
      endTimeUnixNano: nanoseconds(ms + 20 - depth),
      status: { code: 2 },
    })
    const timeUnixNano = nanoseconds(ms + 10)
    const call = attributes({ 'server.address': 'orders', 'url.full': 'http://orders:8080/orders?token=1' })
    const callers = [span(1, 'POST /checkout', 2), { ...span(2, 'POST', 3), attributes: call }]
    const events = [{ name: 'exception', timeUnixNano, attributes: EXCEPTION }]
    const failed = { ...span(3, 'POST /orders', 2), attributes: [user], events }
    await post(`${url}/v1/traces`, {
      resourceSpans: [
        { resource: resource('storefront'), scopeSpans: [{ spans: callers }] },
        { resource: resource('orders'), scopeSpans: [{ spans: [failed] }] },
      ],
    })
    const body = { stringValue: 'Servlet.service() for servlet [dispatcherServlet] threw exception' }
    const ids = { traceId, spanId: failed.spanId }
    const logRecords = [{ timeUnixNano, severityText: 'ERROR', body, attributes: [...EXCEPTION, user], ...ids }]
    await post(`${url}/v1/logs`, { resourceLogs: [{ resource: resource('orders'), scopeLogs: [{ logRecords }] }] })
  }
}

/** Pushes a message that is sent at `ms`, and the job that fails on it in another trace. Only a log record has the exception. */
export async function pushFailedJob(url: string, ms: number): Promise<{ traceId: string; spanId: string }> {
  const resource = (name: string) => ({ attributes: attributes({ 'service.name': name }) })
  const times = (startMs: number) => ({
    startTimeUnixNano: nanoseconds(startMs),
    endTimeUnixNano: nanoseconds(startMs + 20),
  })
  const producer = { traceId: '1'.repeat(32), spanId: '0123456789abcdef' }
  const consumer = { traceId: '2'.repeat(32), spanId: '2'.repeat(16) }
  const sent = { ...producer, ...times(ms), name: 'send mails', kind: 4 }
  const job = { ...consumer, ...times(ms + 30_000), name: 'process mails', kind: 5, status: { code: 2 } }
  await post(`${url}/v1/traces`, {
    resourceSpans: [
      { resource: resource('orders'), scopeSpans: [{ spans: [sent] }] },
      { resource: resource('mailer'), scopeSpans: [{ spans: [{ ...job, links: [producer] }] }] },
    ],
  })
  const record = { timeUnixNano: job.endTimeUnixNano, severityText: 'ERROR', body: { stringValue: 'job failed' } }
  const logRecords = [{ ...record, ...consumer, attributes: EXCEPTION }]
  await post(`${url}/v1/logs`, { resourceLogs: [{ resource: resource('mailer'), scopeLogs: [{ logRecords }] }] })
  return producer
}
