// A changed configuration of the Alertmanager that is not saved yet. It outlives a visit to another page. It has
// passwords, so it stays in the memory of the page.

import type { ManagerText } from '../../api/routing'
import { noteUnsaved } from '../../state/unsaved'

interface Draft extends ManagerText {
  tenant: string
}

class DraftHolder {
  #draft = $state<Draft | undefined>()

  get draft(): Draft | undefined {
    return this.#draft
  }

  set draft(next: Draft | undefined) {
    this.#draft = next
    noteUnsaved('configuration of the Alertmanager', next && false)
  }
}

export const unsaved = new DraftHolder()
