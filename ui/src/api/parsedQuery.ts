// The syntax tree of a component's query, for what the component shows and for its clicks.

import { onDestroy } from 'svelte'
import type { Language } from '../language/joins'
import { syntaxOf, type Syntax } from '../language/syntax'
import { notice } from '../state/notice.svelte'
import { route } from '../state/route.svelte'
import { asApiError } from './client'
import { query as ask, type Query } from './query.svelte'
import { parseLeniently, parseQuery } from './syntax'

export const showParseError = (error: unknown): void =>
  notice.show(`The query cannot be read: ${asApiError(error).message}`)

/** A request for syntax trees, which is repeated whenever the page runs its queries. Only a failed one reaches the server again. */
export const askParser: typeof ask = (load) =>
  ask((signal) => {
    void route.range
    return load(signal)
  })

/** Must be created while a component is created. */
export class ParsedQuery {
  #answer: Query<Syntax>
  #isShown = true

  constructor(
    private readonly text: () => string,
    private readonly language: Language,
  ) {
    this.#answer = askParser(() => parseLeniently(text(), language))
    onDestroy(() => (this.#isShown = false))
  }

  /** The last tree stays while the next one is awaited, so an edit must not begin with it. */
  get last(): Syntax {
    return (this.#answer.error ? undefined : this.#answer.data) ?? syntaxOf('', this.language)
  }

  /** Calls `action` with the tree of the present text. An earlier click may change that text while the tree is awaited. */
  use(action: (syntax: Syntax) => unknown): void {
    parseQuery(this.text(), this.language).then((syntax) => {
      if (!this.#isShown) return
      if (syntax.text === this.text()) action(syntax)
      else this.use(action)
    }, showParseError)
  }
}
