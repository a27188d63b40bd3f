// Takes jobs from a list in Redis. Its logs leave only by OTLP, and each job is a trace with a link to its producer.
const { setTimeout: sleep } = require('node:timers/promises')
const { ROOT_CONTEXT, SpanKind, SpanStatusCode, propagation, trace } = require('@opentelemetry/api')
const Redis = require('ioredis')
const { log, note, noteException } = require('./ledger')

const QUEUE = 'mails'
const redis = new Redis(process.env.REDIS_URL)
const tracer = trace.getTracer('worker')
let isStopping = false

async function sendReceipt({ order }) {
  await sleep(20 + Math.random() * 30)
  if (order % 11 === 0) throw new RangeError(`Mailbox is full for order ${order}`)
  log.info({ order }, `sent the receipt of order ${order}`)
}

// Many of these records are equal in text, attributes and millisecond.
function sendNewsletter({ recipients }) {
  for (let sent = 0; sent < recipients; sent++) log.warn('skipped a recipient without consent')
}

function run(job) {
  const producer = trace.getSpanContext(propagation.extract(ROOT_CONTEXT, job))
  const attributes = { 'messaging.system': 'redis', 'messaging.destination.name': QUEUE, 'messaging.operation.type': 'process' }
  const options = { kind: SpanKind.CONSUMER, attributes, links: producer ? [{ context: producer }] : [] }
  return tracer.startActiveSpan(`process ${QUEUE}`, options, async (span) => {
    const { traceId } = span.spanContext()
    try {
      await (job.recipients ? sendNewsletter(job) : sendReceipt(job))
    } catch (error) {
      noteException(error, traceId)
      span.recordException(error)
      span.setStatus({ code: SpanStatusCode.ERROR })
      log.error({ err: error }, 'job failed')
    }
    note('job', { traceId, producerTraceId: producer?.traceId })
    span.end()
  })
}

async function main() {
  log.info('worker is waiting for jobs')
  while (!isStopping) {
    const taken = await redis.brpop(QUEUE, 1)
    if (taken) await run(JSON.parse(taken[1]))
  }
  redis.disconnect()
}

process.on('SIGTERM', () => (isStopping = true))
main()
