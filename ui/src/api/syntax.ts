// Syntax trees from the server's parsers.

import type { Language } from '../language/joins'
import { syntaxOf, type ServerNode, type Syntax } from '../language/syntax'
import { ApiError, getJson } from './client'

const CACHED_MAX = 500
/** A tree depends only on the text, so all parts of a page and all refreshes share one request. */
const cache = new Map<string, Promise<Syntax>>()

export function parseQuery(query: string, language: Language): Promise<Syntax> {
  if (query.trim() === '') return Promise.resolve(syntaxOf(query, language))
  const body = new URLSearchParams({ query, language }).toString()
  const cached = cache.get(body)
  if (cached) return cached
  const headers = { 'Content-Type': 'application/x-www-form-urlencoded' }
  const nodes = getJson<ServerNode[]>('trefoil/api/v1/syntax', {}, { method: 'POST', headers, body, immediate: true })
  const syntax = nodes.then((found) => syntaxOf(query, language, found))
  if (cache.size >= CACHED_MAX) cache.clear()
  cache.set(body, syntax)
  syntax.catch(() => cache.delete(body))
  return syntax
}

/** Gives an invalid query a tree without nodes. The request that runs the query reports its error. */
export const parseLeniently = (query: string, language: Language): Promise<Syntax> =>
  parseQuery(query, language).catch((error: unknown) => {
    if (error instanceof ApiError && error.status === 400) return syntaxOf(query, language)
    throw error
  })
