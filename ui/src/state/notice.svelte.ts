// A short message at the lower edge, such as "Link copied". It goes by itself.

const SHOWN_MS = 3000

class Notice {
  text = $state('')
  #timer: ReturnType<typeof setTimeout> | undefined

  show(text: string): void {
    this.text = text
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => (this.text = ''), SHOWN_MS)
  }
}

export const notice = new Notice()

export async function copyText(text: string, message: string): Promise<void> {
  try {
    await navigator.clipboard.writeText(text)
  } catch {
    // Without TLS browsers have no clipboard for pages, except by the old command.
    const box = document.createElement('textarea')
    box.value = text
    // Nothing outside an open dialog can be selected.
    const host = document.querySelector(':modal') ?? document.body
    host.append(box)
    box.select()
    document.execCommand('copy')
    box.remove()
  }
  notice.show(message)
}

/** Lets the browser save a file. */
export function download(name: string, content: string | Blob, type = 'text/plain'): void {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(new Blob([content], { type }))
  link.download = name
  link.click()
  setTimeout(() => URL.revokeObjectURL(link.href), 10_000)
}
