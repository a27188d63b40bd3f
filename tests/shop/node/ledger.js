// Notes each log call before it is formatted, and each request, job and exception.
const fs = require('node:fs')
const pino = require('pino')

const { SHOP_LEDGER, SHOP_SOURCE, OTEL_SERVICE_NAME, HOSTNAME } = process.env
const file = fs.openSync(SHOP_LEDGER, 'a')

function note(kind, fields) {
  const fact = { kind, timeMs: Date.now(), service: OTEL_SERVICE_NAME, source: SHOP_SOURCE, ...fields }
  fs.writeSync(file, `${JSON.stringify(fact)}\n`)
}

function noteException(error, traceId) {
  note('exception', { type: error.name, message: error.message, traceId })
}

// Node prints an uncaught exception as one report without a level.
process.on('uncaughtExceptionMonitor', (error) => {
  noteException(error)
  note('log', { text: `${error.name}: ${error.message}` })
})

function logMethod(values, method, level) {
  note('log', { level: pino.levels.labels[level], text: values.at(-1) })
  method.apply(this, values)
}

// These are pino's defaults, with the host name that the program would have in its container.
const log = pino({ base: { pid: process.pid, hostname: HOSTNAME }, hooks: { logMethod } })

function print(text) {
  note('log', { text })
  console.log(text)
}

module.exports = { log, note, noteException, print }
