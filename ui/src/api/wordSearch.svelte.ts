// Extends a word search of traces to exception attributes where that finds something.
//
// The query that also reads attributes is slower than the plain one. So the plain one runs first, a probe beside it looks only
// at the attributes, and the query in the address is replaced if the probe has a hit.

import { isWords } from '../language/logql'
import { notice } from '../state/notice.svelte'
import { go, route } from '../state/route.svelte'
import { asApiError } from './client'

interface WordSearch {
  plain: (words: string) => string
  withExceptions: (words: string) => string
  /** Whether an exception attribute in the present time range has one of the words. */
  probe: (words: string, signal: AbortSignal) => Promise<boolean>
}

/** Must be called while a component is created. Returns the function that makes a query of what was typed. */
export function searchWords({ plain, withExceptions, probe }: WordSearch): (text: string) => string {
  let typed = $state('')
  $effect(() => {
    const query = route.get('q').trim()
    const words = isWords(query) ? query : typed && plain(typed) === query ? typed : ''
    if (!words) return
    const controller = new AbortController()
    const { signal } = controller
    probe(words, signal).then(
      (hasHit) => {
        if (!hasHit || signal.aborted) return
        go({ q: withExceptions(words) }, { replace: true })
        notice.show('The search includes exception attributes.')
      },
      (error: unknown) => {
        if (!signal.aborted) notice.show(`Exception attributes were not searched: ${asApiError(error).message}`)
      },
    )
    return () => controller.abort()
  })
  return (text) => {
    typed = isWords(text) ? text : ''
    return typed ? plain(text) : text
  }
}
