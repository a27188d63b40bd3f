// Between the builder's model and the text of a query, in any language.

import type { Language } from '../joins'
import { unquoted } from '../tokens'
import { readLogql, writeLogql } from './logql'
import { emptyModel, type QueryModel } from './model'
import { readPromql, writePromql } from './promql'
import { readTraceql, writeTraceql } from './traceql'

const READERS = { logql: readLogql, promql: readPromql, traceql: readTraceql }
const WRITERS = { logql: writeLogql, promql: writePromql, traceql: writeTraceql }

/** Undefined if the model cannot say all that the query says. */
export const readQuery = (text: string, language: Language): QueryModel | undefined =>
  text.trim() === '' ? emptyModel(language) : READERS[language](text)

export const writeQuery = (model: QueryModel): string => WRITERS[model.language](model)

/** The value of a filter without the quotes of TraceQL. */
export const plainValue = (value: string, language: Language): string =>
  language === 'traceql' && /^["`']/.test(value) ? unquoted(value) : value
