// Addresses that are kept under a name, for all users of the tenant.

import { asApiError } from '../api/client'
import { readDocument } from '../api/documents'
import { notice } from '../state/notice.svelte'
import { open, serverPath } from '../state/route.svelte'

export interface SavedView {
  title: string
  /** The address below `ui/`. */
  address: string
}

export async function openView(name: string): Promise<void> {
  try {
    const { content } = await readDocument<SavedView>('view', name)
    open(`${serverPath}ui/${content.address}`)
  } catch (error) {
    notice.show(`The view could not be opened: ${asApiError(error).message}`)
  }
}
