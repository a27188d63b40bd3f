// The text of a line as a list shows it.

const SHOWN_CHARS_MAX = 2000
// eslint-disable-next-line no-control-regex -- colours of terminals begin with this character
const TERMINAL_CODES = /\x1b\[[0-9;]*[A-Za-z]/g

/** Long lines would block the browser; their rest is in the detail. */
export function shownText(text: string): string {
  const short = text.length > SHOWN_CHARS_MAX ? text.slice(0, SHOWN_CHARS_MAX) + '…' : text
  const plain = short.includes('\x1b') ? short.replace(TERMINAL_CODES, '') : short
  return plain.includes('\t') ? plain.replaceAll('\t', '    ') : plain
}
