import { expect, test } from 'vitest'
import { frameRuns, isShown, serviceParams } from './groups'

/** `L` is a library frame, `a` one of the application; folded runs stand in brackets. */
const folded = (stack: string) =>
  frameRuns([...stack].map((letter) => ({ function: letter, isLibrary: letter === 'L' })))
    .map(({ frames, isFolded }) => (isFolded ? `[${frames.length}]` : frames.map((frame) => frame.function).join('')))
    .join('')

test('library frames fold, except for the one that threw', () => {
  expect(folded('LLLaaLaLLL')).toBe('L[2]aaLa[3]')
  expect(folded('aLL')).toBe('a[2]')
  expect(folded('LLLL')).toBe('LLLL')
  expect(folded('')).toBe('')
})

test('the link to a service names its place only if it has namesakes', () => {
  const group = { service: 'api', place: { namespace: 'shop', environment: 'staging' } }
  expect(serviceParams({ ...group, displayName: 'api' })).toEqual({ name: 'api' })
  expect(serviceParams({ ...group, displayName: 'api (staging)' })).toEqual({ name: 'api', ...group.place })
})

test('a regressed error is listed with the unresolved ones', () => {
  const states = ['unresolved', 'regressed', 'resolved', 'ignored'] as const
  const shown = (wanted: string) => states.filter((state) => isShown({ state, isNew: false }, wanted))
  expect(shown('')).toEqual(['unresolved', 'regressed'])
  expect(shown('ignored')).toEqual(['ignored'])
  expect(shown('new')).toEqual([])
  expect(shown('all')).toEqual(states)
})
