<!-- The lines of an answer: level, time, chosen columns, text. -->
<script lang="ts">
  import { exceptionOfLine, exceptionText } from '../../api/exceptions'
  import { fieldValue } from '../../api/lineFields'
  import type { Line } from '../../api/loki'
  import VirtualList from '../../components/VirtualList.svelte'
  import { route } from '../../state/route.svelte'
  import { clockText, dateTimeText, isoText } from '../../state/time'
  import { segments, wrappedRows } from './line'

  interface Props {
    lines: Line[]
    wrap: boolean
    columns: string[]
    searched: string[]
    opened?: Line | undefined
    cursor: Line | undefined
    /** The line whose context the list shows. */
    marked?: Line | undefined
    /** Lines that were chosen to be copied. */
    selected?: Set<Line>
    pick: (line: Line, extend: boolean) => void
    sort: (column: string) => void
    onend?: () => void
    onscrolled?: (atTop: boolean) => void
  }
  let { lines, wrap, columns, searched, opened, cursor, marked, selected, pick, sort, onend, onscrolled }: Props =
    $props()

  const COLUMN_CHARS = 16
  const LEVEL_CHARS = 2
  const GAP_CHARS = 2
  const PADDING_PX = 16
  const NARROW_PX = 640

  let list: VirtualList
  let width = $state(900)
  let charPx = $state(7.2)

  const spansDays = $derived(
    route.range.endMs - route.range.startMs > 86_400_000 ||
      Math.abs((lines[0]?.ms ?? 0) - (lines.at(-1)?.ms ?? 0)) > 86_400_000,
  )
  const timeChars = $derived(spansDays ? 15 : 12)
  const lower = $derived(searched.map((text) => text.toLowerCase()))
  const shownColumns = $derived(width < NARROW_PX ? [] : columns)
  const grid = $derived(
    `${LEVEL_CHARS}ch ${timeChars}ch ${shownColumns.map(() => `${COLUMN_CHARS}ch`).join(' ')} minmax(0, 1fr)`,
  )
  const textChars = $derived.by(() => {
    const others = LEVEL_CHARS + timeChars + 2 * GAP_CHARS + shownColumns.length * (COLUMN_CHARS + GAP_CHARS)
    return Math.max(10, Math.floor((width - PADDING_PX) / charPx - others + 1e-3))
  })
  const starts = $derived.by(() => {
    if (!wrap) return undefined
    const result = new Uint32Array(lines.length + 1)
    lines.forEach((line, at) => (result[at + 1] = (result[at] ?? 0) + wrappedRows(rowText(line), textChars)))
    return result
  })

  /** The text of a line, led by its exception, of which the text often says nothing. */
  function rowText(line: Line): string {
    const exception = exceptionOfLine(line)
    const summary = exception ? exceptionText(exception) : ''
    return line.shown.includes(summary) ? line.shown : [summary, line.shown].filter(Boolean).join(' · ')
  }

  function measure(element: HTMLElement): void {
    const canvas = document.createElement('canvas').getContext('2d')
    if (!canvas) return
    canvas.font = getComputedStyle(element).font
    charPx = canvas.measureText('0'.repeat(100)).width / 100
  }

  /** A drag selects text as everywhere; only a plain click opens the line. */
  function onclick(event: MouseEvent, line: Line): void {
    const selection = getSelection()
    if (selection && !selection.isCollapsed && !event.shiftKey) return
    if (event.shiftKey) selection?.removeAllRanges()
    pick(line, event.shiftKey)
  }

  // A link can open a line that is out of view. Heights are known once the list has its width.
  $effect(() => {
    const line = opened
    const frame = requestAnimationFrame(() => line && reveal(line))
    return () => cancelAnimationFrame(frame)
  })

  export function reveal(line: Line): void {
    const at = lines.indexOf(line)
    if (at >= 0) list.reveal(at)
  }
  export const center = (line: Line) => list.center(lines.indexOf(line))
  export const focus = () => list.focus()
  export const toTop = () => list.reveal(0)
</script>

<div class="lines" class:wrap {@attach measure} style:--grid={grid}>
  {#if shownColumns.length > 0}
    <div class="head">
      <span></span><span>Time</span>
      {#each shownColumns as column, position (position)}
        <button onclick={() => sort(column)} title="Sort all lines by {column}" aria-label="Sort by {column}">
          {column}
        </button>
      {/each}
      <span>Line</span>
    </div>
  {/if}
  <div class="body">
    <VirtualList
      bind:this={list}
      bind:width
      count={lines.length}
      {starts}
      label="Log lines"
      {onend}
      {...onscrolled && { onscrolled }}
    >
      {#snippet row(index)}
        {@const line = lines[index]}
        {#if line}
          <!-- svelte-ignore a11y_click_events_have_key_events -->
          <div
            class="line {line.level}"
            class:open={line === opened}
            class:marked={line === marked}
            aria-current={line === marked || undefined}
            class:at={line === cursor}
            class:selected={selected?.has(line)}
            role="row"
            tabindex="-1"
            aria-rowindex={index + 1}
            onclick={(event) => onclick(event, line)}
          >
            <span class="level level-{line.level}" role="gridcell" title={line.level}>
              {line.level === 'unknown' ? '·' : line.level[0]?.toUpperCase()}
            </span>
            <span class="time" role="gridcell" title={isoText(line.ms, route.zone)}>
              {spansDays ? dateTimeText(line.ms, route.zone) : clockText(line.ms, route.zone)}
            </span>
            {#each shownColumns as column, position (position)}<span class="cell" role="gridcell">
                {fieldValue(line, column)}
              </span>{/each}
            <span class="text" role="gridcell">
              {#if lower.length === 0}{rowText(
                  line,
                )}{:else}{#each segments(rowText(line), lower) as part, at (at)}{#if part.marked}<mark>
                      {part.text}
                    </mark>{:else}{part.text}{/if}{/each}{/if}
            </span>
          </div>
        {/if}
      {/snippet}
    </VirtualList>
  </div>
</div>

<style>
  .lines {
    display: flex;
    flex-direction: column;
    height: 100%;
    font: var(--mono);
    min-width: 0;
  }
  .body {
    flex: 1;
    min-height: 0;
  }
  .line,
  .head {
    display: grid;
    grid-template-columns: var(--grid);
    column-gap: 2ch;
    padding: 0 8px;
  }
  .line {
    height: 100%;
    white-space: pre;
    cursor: default;
  }
  .head {
    border-bottom: 1px solid var(--line);
    color: var(--dim);
  }
  /* The grid is measured in characters, so the head itself keeps the font of the lines. */
  .head > * {
    font-size: 11px;
  }
  .head button {
    padding: 0;
    border: 0;
    background: none;
    text-align: left;
    cursor: pointer;
    overflow: hidden;
    text-overflow: ellipsis;
  }
  .head button:hover {
    color: var(--leaf);
  }
  .line:hover,
  .line.at {
    background: var(--hover);
  }
  .line.error,
  .line.fatal {
    background: color-mix(in srgb, var(--error) 7%, transparent);
  }
  .line.error:hover,
  .line.fatal:hover,
  .line.error.at,
  .line.fatal.at {
    background: color-mix(in srgb, var(--error) 14%, transparent);
  }
  .line.selected {
    background: color-mix(in srgb, var(--leaf) 20%, transparent);
  }
  .line.at {
    box-shadow: inset 2px 0 var(--edge);
  }
  .line.open {
    background: var(--hover);
    box-shadow: inset 3px 0 var(--leaf);
  }
  .lines .line.marked {
    background: var(--mark);
    box-shadow: inset 3px 0 var(--warn);
  }
  .marked > :is(.time, .cell, .level) {
    color: inherit;
  }
  .level {
    font-weight: 700;
  }
  .time {
    color: var(--dim);
  }
  .cell,
  .text {
    overflow: hidden;
    text-overflow: ellipsis;
  }
  .cell {
    color: var(--dim);
  }
  .text {
    unicode-bidi: plaintext;
    text-align: left;
  }
  .wrap .text {
    white-space: break-spaces;
    line-break: anywhere;
    text-overflow: clip;
  }
  mark {
    background: var(--mark);
    color: inherit;
    border-radius: 2px;
  }
</style>
