// Keyboard shortcuts. They are compared by character, so that they work on every keyboard, and none acts while typing,
// except those with Ctrl.

import { untrack } from 'svelte'

export interface Shortcut {
  /** A character, a name such as `Enter`, `Ctrl+k`, or two characters in a row: `g l`. */
  keys: string
  label: string
  run: (event: KeyboardEvent) => void
}

/** Shortcuts of each component that has some, the oldest component first. */
let groups = $state.raw<Shortcut[][]>([])
let prefix = ''
let prefixMs = 0

/** Shortcuts that act at present, those of the newest component first. */
export const activeShortcuts = (): Shortcut[] => groups.toReversed().flat()

/** Adds shortcuts until the returned function is called: made for $effect. */
export function addShortcuts(list: Shortcut[]): () => void {
  groups = [...untrack(() => groups), list]
  return () => {
    groups = untrack(() => groups).filter((group) => group !== list)
  }
}

function isTyping(event: KeyboardEvent): boolean {
  const target = event.composedPath()[0]
  return target instanceof HTMLElement && (target.isContentEditable || /^(INPUT|TEXTAREA|SELECT)$/.test(target.tagName))
}

function name(event: KeyboardEvent): string {
  const key = event.key === ' ' ? 'Space' : event.key
  return event.ctrlKey || event.metaKey ? `Ctrl+${key}` : key
}

export function handleKey(event: KeyboardEvent): void {
  if (event.defaultPrevented || event.altKey || event.isComposing) return
  const pressed = name(event)
  // A shortcut of the page would keep the dialog from closing.
  if (pressed === 'Escape' && document.querySelector(':modal')) return
  if (!pressed.startsWith('Ctrl+') && isTyping(event)) return
  const all = activeShortcuts()
  const sequence = Date.now() - prefixMs < 1500 ? `${prefix} ${pressed}` : ''
  const found = all.find((one) => one.keys === sequence) ?? all.find((one) => one.keys === pressed)
  const begins = all.some((one) => one.keys.startsWith(`${pressed} `))
  prefix = begins && !found ? pressed : ''
  prefixMs = Date.now()
  if (!found) return
  // Enter and Space press the button that has the focus.
  const onControl = event.target instanceof HTMLElement && /^(BUTTON|A|SUMMARY)$/.test(event.target.tagName)
  if (onControl && (pressed === 'Enter' || pressed === 'Space')) return
  event.preventDefault()
  found.run(event)
}
