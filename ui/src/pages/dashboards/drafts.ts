// Edits of dashboards that are not saved yet. They outlive a visit to another page, and a page that is loaded again.

import { noteUnsaved } from '../../state/unsaved'
import type { Dashboard } from './model'

interface Draft {
  dashboard: Dashboard
  /** Version of the stored dashboard that was changed. */
  version: string
}

const PREFIX = 'trefoil.draft.'
const drafts = new Map<string, Draft>()

/** Keeps a text for this tab; false if the browser has no place for it. */
function store(key: string, text: string): boolean {
  try {
    sessionStorage.setItem(key, text)
    return true
  } catch {
    return false
  }
}

export const draftOf = (name: string): Draft | undefined => drafts.get(name)

export function keepDraft(name: string, draft: Draft | undefined): void {
  if (draft) {
    drafts.set(name, draft)
    noteUnsaved(`board ${name}`, store(PREFIX + name, JSON.stringify(draft)))
  } else if (drafts.delete(name)) {
    sessionStorage.removeItem(PREFIX + name)
    noteUnsaved(`board ${name}`, undefined)
  }
}

for (const key of Object.keys(sessionStorage)) {
  if (!key.startsWith(PREFIX)) continue
  try {
    keepDraft(key.slice(PREFIX.length), JSON.parse(sessionStorage.getItem(key) ?? '') as Draft)
  } catch {
    sessionStorage.removeItem(key)
  }
}
