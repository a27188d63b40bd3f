// The shop's front: Express, with carts in Redis. It logs JSON with pino, and a few plain lines with the console.
const { trace } = require('@opentelemetry/api')
const express = require('express')
const Redis = require('ioredis')
const { log, note, noteException, print } = require('./ledger')

const { PORT, REDIS_URL, CATALOG_URLS, ORDERS_URLS } = process.env
const redis = new Redis(REDIS_URL)
const app = express()

app.use((request, response, next) => {
  const began = performance.now()
  request.customer = Number(request.get('x-customer'))
  request.traceId = trace.getActiveSpan().spanContext().traceId
  trace.getActiveSpan().setAttribute('user.id', String(request.customer))
  response.on('close', () => {
    const { method, path, route, traceId, customer } = request
    const status = response.statusCode
    note('request', { route: `${method} ${route?.path ?? path}`, status, traceId })
    log.info({ method, path, status, customer, duration_ms: Math.round(performance.now() - began) }, 'request completed')
  })
  next()
})

async function forward(response, replicas, path, order) {
  const urls = replicas.split(',')
  const options = order && { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(order) }
  const answer = await fetch(urls[Math.floor(Math.random() * urls.length)] + path, options)
  const body = await answer.text()
  if (answer.status >= 500) throw new Error(`Upstream answered with status ${answer.status}`)
  response.status(answer.status).type('json').send(body)
}

app.get('/products', (request, response) => forward(response, CATALOG_URLS, `/products?category=${request.query.category}`))
app.get('/products/:id', (request, response) => forward(response, CATALOG_URLS, `/products/${request.params.id}`))
app.get('/orders', (request, response) => forward(response, ORDERS_URLS, `/customers/${request.customer}/orders`))

app.post('/cart', async (request, response) => {
  await redis.set(`cart:${request.customer}`, request.query.product, 'EX', 600)
  print(`cart of customer ${request.customer} has product ${request.query.product}, on sale since 2024-03-01 00:00:00`)
  response.json({})
})

app.post('/checkout', async (request, response) => {
  const product = Number((await redis.get(`cart:${request.customer}`)) ?? 1)
  await forward(response, ORDERS_URLS, '/orders', { customer: request.customer, product, coupon: request.query.coupon })
})

app.use((error, request, response, _next) => {
  noteException(error, request.traceId)
  log.error({ err: error }, 'request failed')
  response.status(500).json({ error: 'internal' })
})

const server = app.listen(PORT, '127.0.0.1', () => {
  // A container runtime splits this line, which has more than 16 KiB.
  const prices = Object.fromEntries(Array.from({ length: 1500 }, (_, id) => [`product-${id}`, 199 + id]))
  log.info({ prices }, 'loaded the price list')
  print(`web is listening on port ${PORT}`)
})

// The crash: a timer meets a session without a cart.
process.on('SIGUSR2', () => setTimeout(function expireSession(session) { session.cart.clear() }, 0, {}))

process.on('SIGTERM', () => {
  server.close()
  redis.disconnect()
})
