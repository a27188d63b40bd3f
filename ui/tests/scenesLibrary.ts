// Runs the variables of @grafana/scenes without Grafana.

import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { compileFunction } from 'node:vm'
import type { Variable } from '../src/pages/dashboards/model.ts'

type Value = string | string[]

interface SceneObject {
  activate(): void
}

interface TheirVariable {
  state: { options: { value: string }[] }
  urlSync: { updateFromUrl(values: Record<string, Value | undefined>): void }
  changeValueTo(value: Value): void
  getValueOptions(): unknown
}

/** The parts of the library that are used. Its own types need those of Grafana's whole UI. */
interface Library {
  CustomVariable: new (state: object) => TheirVariable
  SceneVariableSet: new (state: object) => SceneObject
  SceneCanvasText: new (state: object) => SceneObject
  sceneGraph: { interpolate(within: object, text: string): string }
  metricNamesToVariableValues(request: object): unknown
}

const require = createRequire(import.meta.url)

/** The library imports Grafana's runtime and components, which are large and which its variables do not use. */
const NEEDED = /^(@grafana\/(data|schema)|rxjs(\/operators)?|lodash|uuid|react)$/
const standIn: unknown = new Proxy(function () {}, {
  get: (_, key) => (key === Symbol.toPrimitive ? () => '' : standIn),
  apply: () => standIn,
})

function loadLibrary(): Library {
  const file = require.resolve('@grafana/scenes')
  const requireThere = createRequire(file)
  const exports = {}
  // The library does not export how it filters and sorts the answer to a query.
  const source = `${readFileSync(file, 'utf8')}\nexports.metricNamesToVariableValues = metricNamesToVariableValues`
  const run = compileFunction(source, ['exports', 'require', 'window', 'IntersectionObserver', 'localStorage'], {
    filename: file,
  })
  run(exports, (name: string) => (NEEDED.test(name) ? (requireThere(name) as unknown) : standIn), {}, standIn, {
    getItem: () => null,
  })
  return exports as Library
}

const library = loadLibrary()
const { of } = require('rxjs') as { of: (value: unknown) => unknown }

/** A variable as Grafana makes it of a dashboard. The query of one is answered by `answer` instead of a data source. */
function variableOf(variable: Variable, answer: (query: string) => string[]): TheirVariable {
  const { name, query, multi, includeAll, allValue, current, regex, sort } = variable
  const state = { name, query, isMulti: multi, includeAll, defaultToAll: includeAll, allValue, ...current }
  const theirs = new library.CustomVariable(state)
  if (variable.type === 'query')
    theirs.getValueOptions = () => {
      const metricNames = answer(library.sceneGraph.interpolate(theirs, String(query))).map((text) => ({ text }))
      return of(library.metricNamesToVariableValues({ variableRegEx: regex, sort, metricNames }))
    }
  return theirs
}

/** Opens a dashboard with these variables by a link with these parameters. */
export function startScene(list: Variable[], link: Record<string, string[]>, answer: (query: string) => string[]) {
  const variables = new Map(list.map((variable) => [variable.name, variableOf(variable, answer)]))
  const valueOf = (name: string, values: string[]): Value =>
    list.some((one) => one.name === name && one.multi) ? [...values] : (values[0] ?? '')
  const $variables = new library.SceneVariableSet({ variables: [...variables.values()] })
  const scene = new library.SceneCanvasText({ text: '', $variables })
  for (const [name, variable] of variables) {
    const values = link[`var-${name}`] ?? []
    if (values.length > 0) variable.urlSync.updateFromUrl({ [`var-${name}`]: valueOf(name, values) })
  }
  scene.activate()
  return {
    interpolate: (text: string) => library.sceneGraph.interpolate(scene, text),
    optionsOf: (name: string) => variables.get(name)?.state.options.map(({ value }) => value),
    choose: (name: string, values: string[]) => variables.get(name)?.changeValueTo(valueOf(name, values)),
  }
}
