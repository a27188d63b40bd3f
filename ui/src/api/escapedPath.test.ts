import { expect, test } from 'vitest'
import { tildeEscaped } from './escapedPath'

const pathOf = (...names: string[]) => `rules/${names.map(encodeURIComponent).join('/')}`

test('only a path with a slash in a name is escaped', () => {
  expect(tildeEscaped(pathOf('shop/web', 'a~1/b'))).toBe('rules/shop~1web/a~01~1b')
  expect(tildeEscaped(pathOf('web', 'a~1 %2F'))).toBeUndefined()
})
