// Runs before each file of scenes. Fails a scene that visits more than the record says, because `scenes:for` would leave it out.

import { basename } from 'node:path'
import { afterEach, beforeEach } from 'vitest'
import { visitedPages } from '../harness.ts'
import { readVisits } from './visits.ts'

const visits = readVisits()

beforeEach(() => {
  visitedPages.clear()
})

afterEach(({ task }) => {
  const visited = [...visitedPages].sort()
  task.meta.visitedPages = visited
  if (process.env.RECORD_VISITS) return
  const file = basename(task.file.filepath)
  const recorded = visits[file]?.[task.name]?.split(' ')
  if (recorded && visited.every((page) => recorded.includes(page))) return
  throw new Error(`the visits of this scene (${visited.join(', ')}) are not recorded: npm run scenes:record -- ${file}`)
})
