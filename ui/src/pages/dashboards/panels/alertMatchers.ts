// Filters of alerts by labels, written as in a selector: `cluster=~"a|b", severity="page"`.

import type { Labels } from '../../../api/series'

/** Whether labels fulfil all matchers of a text. Expressions of another dialect hold for everything. */
export function matchersOf(text: string): (labels: Labels) => boolean {
  const matchers = [...text.matchAll(/(\w+)\s*(=~|!~|!=|=)\s*"((?:[^"\\]|\\.)*)"/g)].map(
    ([, name = '', operator = '=', value = '']): ((labels: Labels) => boolean) => {
      if (!operator.includes('~')) return (labels) => ((labels[name] ?? '') === value) === (operator === '=')
      try {
        const pattern = new RegExp(`^(?:${value.replaceAll('\\\\', '\\')})$`)
        return (labels) => pattern.test(labels[name] ?? '') === (operator === '=~')
      } catch {
        return () => true
      }
    },
  )
  return (labels) => matchers.every((matches) => matches(labels))
}
