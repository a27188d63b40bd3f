import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import * as semconv from './semconv'

test('the renamed attributes are those of the server', () => {
  const source = readFileSync(join(import.meta.dirname, '../../../crates/core/model/src/semconv.rs'), 'utf8')
  const rows = [...source.matchAll(/pub const (\w+): Names =\s+&(\[.*\]);/g)]
  const ofServer = Object.fromEntries(rows.map(([, name = '', names = '']) => [name, JSON.parse(names) as unknown]))
  expect(ofServer).toMatchObject(Object.fromEntries(Object.entries(semconv).filter(([, row]) => Array.isArray(row))))
})
