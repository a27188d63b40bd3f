// Chooses the scenes that changed files can have broken.

import { readdirSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { filesOfPages, UI, withImports } from './imports.ts'
import { SCENES_FOLDER, type Visits } from './visits.ts'

/** What changed files affect, short of everything: the scenes that visit `pages`, and all scenes in `files`. */
export interface Selection {
  pages: Set<string>
  files: Set<string>
}

const BUILT_FILES = /^crates\/serve\/api\/src\/web\/files(\/|\.rs$)/
const UNIT_TESTS = /^ui\/src\/.*\.test\.ts$/
/** The scenes check this file themselves, and it changes only together with a scene or a page. */
const RECORD = 'ui/tests/selection/visits.json'

const usersOf = (file: string, users: Map<string, Set<string>>): string[] =>
  [...users].filter(([, files]) => files.has(file)).map(([name]) => name)

/** `paths` begin at the root of the repository. A file that all scenes use selects all, and so does an unknown one. */
export function select(paths: string[]): Selection | 'all' {
  const shared = withImports(join(UI, 'src/main.ts'), join(SCENES_FOLDER, 'setup.ts'))
  const pages = filesOfPages()
  const sceneFiles = readdirSync(SCENES_FOLDER).filter((name) => name.endsWith('.test.ts'))
  const scenes = new Map(sceneFiles.map((name) => [name, withImports(join(SCENES_FOLDER, name))]))
  const hasSources = paths.some((path) => path.startsWith('ui/src/') && !UNIT_TESTS.test(path))
  const selection: Selection = { pages: new Set(), files: new Set() }
  for (const path of paths) {
    if (UNIT_TESTS.test(path) || path === RECORD || (hasSources && BUILT_FILES.test(path))) continue
    const file = resolve(UI, '..', path)
    const [usingPages, usingScenes] = [usersOf(file, pages), usersOf(file, scenes)]
    if (shared.has(file) || usingPages.length + usingScenes.length === 0) return 'all'
    for (const page of usingPages) selection.pages.add(page)
    for (const name of usingScenes) selection.files.add(name)
  }
  return selection
}

/** Arguments of Vitest that run the selection, or nothing if it has no scene. */
export function vitestArguments({ pages, files }: Selection, visits: Visits): string[] | undefined {
  const scenes = Object.entries(visits).flatMap(([file, own]) =>
    Object.entries(own).map(([name, visited]) => {
      const isSelected = files.has(file) || visited.split(' ').some((page) => pages.has(page))
      return { file, name, isSelected }
    }),
  )
  const selected = scenes.filter(({ isSelected }) => isSelected)
  const selectedFiles = new Set([...files, ...selected.map(({ file }) => file)])
  if (selectedFiles.size === 0) return undefined
  // The pattern names the scenes to leave out, so that a scene without a record runs.
  const others = scenes.filter(
    ({ file, name }) => selectedFiles.has(file) && !selected.some((one) => one.name === name),
  )
  const escaped = others.map(({ name }) => name.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'))
  return [...[...selectedFiles].map((file) => `tests/${file}`), `--testNamePattern=^(?!(?:${escaped.join('|')})$)`]
}
