// Between the builder's model and the text of a query, in any language.

import type { Language } from '../joins'
import { isComplete, type Syntax } from '../syntax'
import { unquoted } from '../tokens'
import { readLogql, writeLogql } from './logql'
import { emptyModel, type QueryModel } from './model'
import { readPromql, writePromql } from './promql'
import { readTraceql, writeTraceql } from './traceql'

const READERS = { logql: readLogql, promql: readPromql, traceql: readTraceql }
const WRITERS = { logql: writeLogql, promql: writePromql, traceql: writeTraceql }

/** Reads a query, or some of its nodes. Undefined if the model cannot say all that they say, or would lose a comment. */
export function readQuery(syntax: Syntax, nodes = syntax.children): QueryModel | undefined {
  if (!isComplete(syntax)) return undefined
  return nodes.length === 0 ? emptyModel(syntax.language) : READERS[syntax.language](nodes)
}

export const writeQuery = (model: QueryModel): string => WRITERS[model.language](model)

/** The value of a filter without the quotes of TraceQL. */
export const plainValue = (value: string, language: Language): string =>
  language === 'traceql' && /^["`']/.test(value) ? unquoted(value) : value
