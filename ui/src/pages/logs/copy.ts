// Copies chosen lines to the clipboard.

import type { Line } from '../../api/loki'
import { copyText, notice } from '../../state/notice.svelte'
import { route } from '../../state/route.svelte'
import { isoText } from '../../state/time'
import { countText } from '../../state/units'

export function copyWithTimes(lines: Line[]): void {
  const texts = lines.map(
    (line) => `${isoText(line.ms, route.zone)} ${JSON.stringify({ ...line.labels, ...line.metadata })} ${line.text}`,
  )
  if (texts.length > 0) void copyText(texts.join('\n'), `${countText(texts.length, 'line')} copied.`)
}

/** Answers the browser's own command to copy, unless some text is selected. */
export function copyTexts(event: ClipboardEvent, lines: Line[]): void {
  if (lines.length === 0 || !getSelection()?.isCollapsed) return
  event.preventDefault()
  event.clipboardData?.setData('text/plain', lines.map((line) => line.text).join('\n'))
  notice.show(`${countText(lines.length, 'line')} copied.`)
}
