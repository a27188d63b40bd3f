// Syntax trees from the real server, for tests of the code that reads and edits queries.

import { expect, inject } from 'vitest'
import type { Language } from '../src/language/joins.ts'
import { syntaxOf, type ServerNode, type Syntax } from '../src/language/syntax.ts'

/** Fails for an invalid query, unless that is allowed. */
export async function parse(query: string, language: Language, mayBeInvalid = false): Promise<Syntax> {
  if (query === '') return syntaxOf(query, language)
  const body = new URLSearchParams({ query, language })
  const response = await fetch(`${inject('shopUrl')}/trefoil/api/v1/syntax`, { method: 'POST', body })
  const answer = await response.text()
  if (mayBeInvalid && response.status === 400) return syntaxOf(query, language)
  expect(response.status, `${query}: ${answer}`).toBe(200)
  return syntaxOf(query, language, JSON.parse(answer) as ServerNode[])
}

export const logql = (query: string): Promise<Syntax> => parse(query, 'logql')
export const promql = (query: string): Promise<Syntax> => parse(query, 'promql')
export const traceql = (query: string): Promise<Syntax> => parse(query, 'traceql')
