import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { filesOfPages, UI } from './imports.ts'
import { select, vitestArguments } from './select.ts'
import { readVisits } from './visits.ts'

const selection = (pages: string[], files: string[] = []) => ({ pages: new Set(pages), files: new Set(files) })

test('a file selects the pages and the files of scenes that import it', () => {
  const built = 'crates/serve/api/src/web/files/Targets.js'
  expect(select(['ui/src/pages/targets/Job.svelte', built])).toEqual(selection(['targets']))
  expect(select(['ui/src/pages/logs/Patterns.svelte'])).toEqual(selection(['logs']))
  expect(select(['ui/src/pages/usage/ruleText.ts'])).toEqual(
    selection(['usage'], ['query-models.test.ts', 'usage.test.ts']),
  )
  expect(select(['ui/tests/sign-in/provider.ts'])).toEqual(selection([], ['sign-in.test.ts']))
  expect(select(['ui/src/state/time.test.ts'])).toEqual(selection([]))
})

test.each([
  'ui/src/shell/Bar.svelte',
  'ui/src/styles/base.css',
  'ui/tests/server.ts',
  'ui/package.json',
  'ui/src/pages/logs/Deleted.svelte',
  'crates/serve/api/src/web/files/app.js',
  'crates/serve/api/src/lib.rs',
])('%s selects all scenes', (path) => {
  expect(select([path])).toBe('all')
})

test('every page is found, and some scene visits it', () => {
  const pages = [...filesOfPages().keys()]
  expect(pages).toEqual(expect.arrayContaining(readdirSync(join(UI, 'src/pages'))))
  const visited = Object.values(readVisits()).flatMap((scenes) => Object.values(scenes).join(' ').split(' '))
  expect(new Set(visited.filter(Boolean))).toEqual(new Set(pages))
})

test('only scenes that are known to visit other pages are left out', () => {
  const visits = { 'a.test.ts': { one: 'home logs', 'two (2)': 'home' }, 'b.test.ts': { three: 'home' } }
  const [file, option = '', ...more] = vitestArguments(selection(['logs']), visits) ?? []
  expect([file, more]).toEqual(['tests/a.test.ts', []])
  const pattern = new RegExp(option.replace('--testNamePattern=', ''))
  expect(['one', 'two (2)', 'new'].filter((name) => pattern.test(name))).toEqual(['one', 'new'])
  expect(vitestArguments(selection(['slos']), visits)).toBeUndefined()
})
