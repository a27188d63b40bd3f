// Variables choose, follow each other and are written as in Grafana's own library, @grafana/scenes.

import { expect, test, vi } from 'vitest'
import { Random } from '../../../shop/random.ts'
import { startScene } from '../../../tests/scenesLibrary.ts'
import type { Dashboard, Variable } from './model'
import { Scopes } from './scopes'
import { ALL, interpolate, type Values } from './variables'
import { loadVariables } from './variableValues'

const CASES = 300
const CHANGES = 6
const FORMATS = 'text csv pipe raw json glob regex singlequote doublequote percentencode queryparam'.split(' ')
const WORDS = ['web-1', 'web-10', 'web-2', 'Web-3', 'db', 'db.1', 'a b', "o'k", 'Z']
const REGEXES = ['', '', '', '/web/i', 'web.*', 'db', '/^(\\w+)-/', '/(?<text>\\w+)-(?<value>\\d+)/']

const page = vi.hoisted(() => ({ params: new URLSearchParams(), seed: 0 }))
vi.mock('../../state/route.svelte', () => ({
  route: page,
  go(changes: Record<string, string[]>) {
    page.params = new URLSearchParams([
      ...[...page.params].filter(([name]) => !(name in changes)),
      ...Object.entries(changes).flatMap(([name, values]) => values.map((value) => [name, value])),
    ])
  },
}))
vi.mock('../../api/client', () => ({
  getJson: (_path: string, params: Record<string, string>) => Promise.resolve({ data: answerTo(params['match[]']) }),
}))
const { go } = await import('../../state/route.svelte')

/** Some words, which depend on nothing but the case and the selector. */
function answerTo(selector = ''): string[] {
  const random = new Random(Array.from(selector).reduce((sum, char) => (sum * 31 + char.charCodeAt(0)) | 0, page.seed))
  const share = random.pick([0, 0.3, 0.5, 0.5, 0.8])
  return WORDS.filter(() => random.chance(share))
}

const someWords = (random: Random, most: number) => [
  ...new Set(Array.from({ length: random.int(1, most) }, () => random.pick(WORDS))),
]

function makeVariable(random: Random, at: number): Variable {
  const [multi, includeAll] = [random.chance(0.5), random.chance(0.5)]
  const parents = Array.from({ length: at }, (_, other) => `\${v${other}:pipe}`).filter(() => random.chance(0.7))
  const words = random.chance(0.25) ? [ALL] : someWords(random, multi ? 3 : 1)
  const stored = multi ? words : words[0]
  const common = {
    name: `v${at}`,
    multi,
    includeAll,
    ...(random.chance(0.7) && { current: { value: stored, text: stored } }),
  }
  const allValue = includeAll && random.chance(0.3) ? '.+' : ''
  if (at === 0 && random.chance(0.4)) return { ...common, allValue, type: 'custom', query: 'db, web-1 : w1, Z, a b' }
  const query = `label_values(m${at}{of="${parents.join('/')}"}, host)`
  return { ...common, allValue, type: 'query', query, regex: random.pick(REGEXES), sort: random.int(0, 8) }
}

/** The values of a link, among which are the older ways to write *All*. */
function makeLink(random: Random, { multi, includeAll, allValue }: Variable): string[] {
  if (random.chance(0.5)) return []
  if (includeAll && random.chance(0.4)) return [random.pick([ALL, 'All', (!multi && allValue) || ALL])]
  return someWords(random, multi ? 3 : 1)
}

const RANGE = { startMs: 0, endMs: 1 }
const { signal } = new AbortController()

function load(dashboard: Dashboard, scopes: Scopes): Promise<Values> {
  const [variables, paramOf] = [dashboard.templating?.list ?? [], (name: string) => `var-${name}`]
  return scopes.load(
    {
      key: '',
      variables,
      paramOf,
      inputs: [],
      load: (linked, before) => loadVariables(dashboard, linked, RANGE, signal, { before }),
    },
    signal,
  )
}

async function compare(seed: number): Promise<void> {
  const random = new Random(seed)
  const list = Array.from({ length: random.int(2, 4) }, (_, at) => makeVariable(random, at))
  const link = Object.fromEntries(list.map((variable) => [`var-${variable.name}`, makeLink(random, variable)]))
  Object.assign(page, { seed, params: new URLSearchParams() })
  go(link)
  const theirs = startScene(list, link, (query) => answerTo(/\((.*), host\)/.exec(query)?.[1]))
  const [dashboard, scopes, steps] = [{ templating: { list } }, new Scopes(), [JSON.stringify({ seed, list, link })]]
  const texts = list.flatMap(({ name }) => FORMATS.map((format) => `\${${name}:${format}}`))
  // The library escapes fewer characters of a parameter.
  const plain = (text: string) => (text.startsWith('var-') ? new URLSearchParams(text).toString() : text)
  const shown = (fill: (text: string) => string) => Object.fromEntries(texts.map((text) => [text, plain(fill(text))]))
  for (let change = 0; change <= CHANGES; change += 1) {
    const values = await load(dashboard, scopes)
    const own = shown((text) => interpolate(text, values))
    expect(own, steps.join('\n')).toEqual(shown(theirs.interpolate))
    for (const { name } of list) expect(values.get(name)?.options, steps.join('\n')).toEqual(theirs.optionsOf(name))
    const reopened = await load(dashboard, new Scopes())
    expect(
      shown((text) => interpolate(text, reopened)),
      steps.join('\n'),
    ).toEqual(own)

    const { name, multi, includeAll } = random.pick(list)
    const offered = (values.get(name)?.options ?? []).filter(() => random.chance(0.5))
    const chosen = includeAll && random.chance(0.3) ? [ALL] : offered.slice(0, multi ? 3 : 1)
    if (chosen.length === 0 || chosen.join() === values.get(name)?.chosen.join()) continue
    steps.push(`${name} = ${chosen.join()}`)
    go({ [`var-${name}`]: chosen })
    theirs.choose(name, chosen)
  }
}

test('random chains of variables, links and choices give the same values', async () => {
  for (let seed = 1; seed <= CASES; seed += 1) await compare(seed)
})
