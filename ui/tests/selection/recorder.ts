// The reporter of `npm run scenes:record`, which updates the record for the files that have run.

import { existsSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { Reporter, TestModule } from 'vitest/node'
import { readVisits, SCENES_FOLDER, writeVisits } from './visits.ts'

export default class Recorder implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    const visits = readVisits()
    for (const module of modules) {
      const file = basename(module.moduleId)
      const scenes: Record<string, string> = {}
      for (const scene of module.children.allTests()) {
        // A scene that has failed or was left out keeps its record.
        const hasPassed = scene.result().state === 'passed'
        const pages = hasPassed ? scene.meta().visitedPages?.join(' ') : visits[file]?.[scene.name]
        if (pages !== undefined) scenes[scene.name] = pages
      }
      visits[file] = scenes
    }
    const existing = Object.entries(visits).filter(([file]) => existsSync(join(SCENES_FOLDER, file)))
    writeVisits(Object.fromEntries(existing.sort(([one], [other]) => (one < other ? -1 : 1))))
  }
}
