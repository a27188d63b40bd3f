import { expect, test } from 'vitest'
import { ingestRate } from './readings'

test('samples that are scraped once a minute never have the rate 0', () => {
  const readings = Array.from({ length: 40 }, (_, at) => ({
    ms: at * 5000,
    samples: [{ name: 'n', labels: {}, value: 600 * (1 + Math.floor(at / 12)) }],
  }))
  const rates = readings.map((_, at) => ingestRate(readings.slice(0, at + 1), 'n'))
  expect(new Set(rates)).toEqual(new Set([undefined, 10]))
  const idle = readings.map((one) => ({ ...one, samples: readings[0]?.samples ?? [] }))
  expect(ingestRate(idle, 'n')).toBe(0)
})
