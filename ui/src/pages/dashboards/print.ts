// Dashboards on paper and as pictures.

import { isIdle } from '../../api/client'
import { download, notice } from '../../state/notice.svelte'
import { loadPart } from '../../state/parts'

/** Time without requests after which a dashboard is complete: an answer often leads to the next query. */
const QUIET_MS = 800
const LOOK_MS = 100

/** Waits until all panels have drawn their answers. */
export async function whenComplete(): Promise<void> {
  for (let quietMs = 0; quietMs < QUIET_MS;) {
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS))
    quietMs = isIdle() && !document.querySelector('[aria-busy=true]') ? quietMs + LOOK_MS : 0
  }
}

/** Tells the program that draws the page for a mail that it is complete, or why it will never be. */
export function announce(outcome: { printTitle: string } | { printError: string }): void {
  Object.assign(document.documentElement.dataset, outcome)
}

/** Lets the browser save what `element` shows as PNG. */
export async function savePicture(element: HTMLElement, name: string): Promise<void> {
  try {
    const library = await loadPart(() => import('html-to-image'))
    const backgroundColor = getComputedStyle(document.body).backgroundColor
    // The buttons are no part of the picture.
    const filter = (node: Node) => !(node instanceof Element && node.matches('.more, .close'))
    const picture = await library?.toBlob(element, { backgroundColor, filter, pixelRatio: 2, skipFonts: true })
    if (!picture) throw new Error('no picture')
    download(name, picture)
  } catch {
    notice.show('The image could not be rendered. Print the dashboard instead.')
  }
}
