// The context that the URL names. Its code is not part of the first view.

import type { Line } from '../../api/loki'
import { loadPart } from '../../state/parts'
import { go, route } from '../../state/route.svelte'
import type { LineContext } from './context.svelte'

export class LinkedContext {
  present = $state.raw<LineContext | undefined>()

  /** Must be called while a component is created. `query` returns the query of the line, or undefined if it gives no lines. */
  constructor(query: () => string | undefined) {
    $effect(() => {
      const [asked, id] = [query(), route.get('context')]
      if (!asked || !id) return
      let opened: LineContext | undefined
      let isCurrent = true
      void loadPart(() => import('./context.svelte')).then((part) => {
        if (part && isCurrent) this.present = opened = new part.LineContext(asked, id)
      })
      return () => {
        isCurrent = false
        opened?.close()
        this.present = undefined
      }
    })
  }

  /** An id belongs to the query that gave the line, which within a context is the selector of its stream. */
  show(line: Line): void {
    go({ context: line.id, open: null, ...(this.present && { q: this.present.selector }) })
  }
}

/** Returns to the results, with the line of the context open. */
export const closeContext = (): void => go({ context: null, open: route.get('context') })
