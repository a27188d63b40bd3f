// Lists the transformations that tests compare with Grafana's library, and writes notes for panels that use others.

import { ignoredInPanel } from './ignoredOptions'
import type { Panel, Transformation } from './model'
import { isTransformation } from './transform'

/** The library lacks the other transformations. */
export const COMPARED = new Set(
  `calculateField concatenate convertFieldType filterByRefId filterByValue filterFieldsByName formatTime groupBy groupingToMatrix
  joinByField labelsToFields limit merge organize reduce renameByRegex seriesToColumns seriesToRows sortBy transpose`.split(
    /\s+/,
  ),
)

/** Reducers of a row. The library's other ones take the gaps of a join for values. */
export const ROW_REDUCERS =
  'lastNotNull last firstNotNull first min max mean variance stdDev sum count countAll range delta step diff diffperc'.split(
    ' ',
  )

function uncomparedIn({ id, disabled, options }: Transformation): string[] {
  if (disabled || !isTransformation(id)) return []
  if (!COMPARED.has(id)) return [id]
  const { mode = 'reduceRow', reduce } = (options ?? {}) as { mode?: string; reduce?: { reducer?: string } }
  const reducer = id === 'calculateField' && mode === 'reduceRow' ? reduce?.reducer : undefined
  return reducer && !ROW_REDUCERS.includes(reducer) ? [`${id} with ${reducer}`] : []
}

export function comparisonNotes(panel: Panel): string[] {
  const uncompared = [...new Set((panel.transformations ?? []).flatMap(uncomparedIn))]
  const ignored = ignoredInPanel(panel, [])
  return [
    ...(uncompared.length > 0
      ? [
          `These transformations were not compared with Grafana’s, so their results may differ: ${uncompared.join(', ')}.`,
        ]
      : []),
    ...(ignored.length > 0 ? [`The panel ignores ${ignored.join(', ')}.`] : []),
  ]
}
