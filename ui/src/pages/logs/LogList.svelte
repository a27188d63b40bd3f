<!-- The lines of an answer: level, time, chosen columns, message and fields. -->
<script lang="ts">
  import { fieldValue } from '../../api/lineFields'
  import type { Line } from '../../api/loki'
  import LevelMark from '../../components/LevelMark.svelte'
  import { seriesColourMap } from '../../components/seriesColours'
  import VirtualList from '../../components/VirtualList.svelte'
  import type { FieldName } from '../../language/logql'
  import { route } from '../../state/route.svelte'
  import { clockText, dateTimeText, isoText } from '../../state/time'
  import { columnField } from './listFields'
  import { rowText, type LineMode, type RowText } from '../../components/logRow'
  import { lineBreaks, piecesOf } from './rowLayout'

  interface Props {
    lines: Line[]
    wrap: boolean
    columns: string[]
    mode?: LineMode
    searched: string[]
    opened?: Line | undefined
    cursor: Line | undefined
    /** The line whose context the list shows. */
    marked?: Line | undefined
    /** Lines that were chosen to be copied. */
    selected?: Set<Line>
    pick: (line: Line, extend: boolean) => void
    /** The column by which the query sorts. */
    order?: { column: string; descending: boolean } | undefined
    sort: (field: FieldName) => void
    sortByTime?: () => void
    onend?: () => void
    onscrolled?: (atTop: boolean) => void
  }
  let {
    lines,
    wrap,
    columns,
    mode = 'message',
    searched,
    opened,
    cursor,
    marked,
    selected,
    pick,
    order,
    sort,
    sortByTime,
    onend,
    onscrolled,
  }: Props = $props()

  const SERVICE = 'service_name'
  const COLUMN_CHARS = 16
  const SERVICE_CHARS_MAX = 22
  /** Sizes that the styles below have, too. */
  const [LINE_PX, ROW_PADDING_PX, PADDING_PX, GAP_PX] = [20, 6, 24, 12]
  const NARROW_PX = 640
  const TINY_PX = 480

  let list: VirtualList
  let width = $state(900)
  let charPx = $state(7.2)

  const spansDays = $derived(
    route.range.endMs - route.range.startMs > 86_400_000 ||
      Math.abs((lines[0]?.ms ?? 0) - (lines.at(-1)?.ms ?? 0)) > 86_400_000,
  )
  const timeChars = $derived(spansDays ? 15 : 12)
  const lower = $derived(searched.map((text) => text.toLowerCase()))
  /** On a phone, the level, the time and the service stand above the text, which has the whole width. */
  const isStacked = $derived(wrap && width < NARROW_PX && innerWidth < 720 && (mode !== 'none' || columns.length === 0))
  /** A narrow panel has room only for the chosen columns. */
  const shownColumns = $derived.by(() => {
    if (width >= NARROW_PX || mode === 'none') return columns
    return columns.filter((name) => (name === SERVICE) === isStacked)
  })
  /** Without columns, a row would be empty without its line. */
  const shownMode = $derived(mode === 'none' && shownColumns.length === 0 ? 'message' : mode)
  const isShort = $derived(width < TINY_PX && !isStacked)
  const services = $derived(
    new Set(shownColumns.includes(SERVICE) ? lines.map((line) => fieldValue(line, SERVICE)) : []),
  )
  const colourOf = $derived(seriesColourMap([...services].filter(Boolean)))
  /** The longest name with its dot, so that short names leave their room to the message. */
  const serviceChars = $derived([...services].reduce((most, name) => Math.max(most, name.length + 3), 9))
  const widthsPx = $derived([
    isShort ? 18 : 46,
    timeChars * charPx,
    ...shownColumns.map(
      (name) => (name === SERVICE ? Math.min(serviceChars, SERVICE_CHARS_MAX) : COLUMN_CHARS) * charPx,
    ),
  ])
  const grid = $derived.by(() => {
    const widths = widthsPx.map((px, at) => (shownMode === 'none' && at > 1 ? 'minmax(0, 1fr)' : `${px}px`))
    return `${widths.join(' ')} ${shownMode === 'none' ? '' : 'minmax(0, 1fr)'}`
  })
  const textChars = $derived.by(() => {
    const othersPx = isStacked ? 0 : widthsPx.reduce((sum, px) => sum + px + GAP_PX, 0)
    return Math.max(10, Math.floor((width - PADDING_PX - othersPx - 1) / charPx))
  })
  const starts = $derived.by(() => {
    if (!wrap || shownMode === 'none') return undefined
    const result = new Uint32Array(lines.length + 1)
    lines.forEach((line, at) => {
      const count = breaksOf(textOf(line)).length + (isStacked ? 2 : 1)
      result[at + 1] = (result[at] ?? 0) + count * LINE_PX + ROW_PADDING_PX * (isStacked ? 2 : 1)
    })
    return result
  })

  /** On a phone, the fields get one more line at most, so that the screen has room for several rows. */
  function breaksOf({ message, pairs }: RowText): number[] {
    const breaks = wrap ? lineBreaks(message + pairs, textChars) : []
    const firstOfPairs = isStacked ? breaks.findIndex((start) => start >= message.length) : -1
    return firstOfPairs < 0 ? breaks : breaks.slice(0, firstOfPairs + 1)
  }

  function pieces(line: Line) {
    const text = textOf(line)
    const breaks = breaksOf(text)
    return piecesOf(text, lower, breaks, (breaks.at(-1) ?? 0) + textChars)
  }

  /** Wrapping needs the texts of all lines again with each new page. */
  const textOf = $derived.by(() => {
    const [texts, how, listed] = [new WeakMap<Line, RowText>(), shownMode, shownColumns]
    return (line: Line) => {
      const text = texts.get(line) ?? rowText(line, how, listed)
      texts.set(line, text)
      return text
    }
  })

  function measure(element: HTMLElement): void {
    const canvas = document.createElement('canvas').getContext('2d')
    if (!canvas) return
    const read = () => {
      canvas.font = getComputedStyle(element).font
      charPx = canvas.measureText('0'.repeat(100)).width / 100
    }
    read()
    // The font may still be on its way.
    void document.fonts.load(canvas.font).then(read, () => {})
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

<div class={['lines', { stacked: isStacked }]} {@attach measure} style:--grid={grid}>
  {#if !isStacked && (shownColumns.length > 0 || order)}
    <div class="head">
      <span>{isShort ? '' : 'Level'}</span>
      {#if order && sortByTime}<button onclick={sortByTime} aria-label="Sort by time">Time</button>
      {:else}<span>Time</span>{/if}
      {#each shownColumns as column, position (position)}
        <button
          class="cut"
          onclick={() => sort(columnField(column, lines))}
          title="Sort all lines by {column}"
          aria-label="Sort by {column}"
        >
          {column === SERVICE ? 'Service' : column}{order?.column !== column ? '' : order.descending ? ' ↓' : ' ↑'}
        </button>
      {/each}
      {#if shownMode !== 'none'}<span>{shownMode === 'raw' ? 'Line' : 'Message'}</span>{/if}
    </div>
  {/if}
  <div class="body">
    <VirtualList
      bind:this={list}
      bind:width
      count={lines.length}
      rowPx={starts ? 1 : LINE_PX + ROW_PADDING_PX}
      {starts}
      label="Log lines"
      {onend}
      {...onscrolled && { onscrolled }}
    >
      {#snippet row(index)}
        {const line = $derived(lines[index])}
        {#if line}
          <!-- svelte-ignore a11y_click_events_have_key_events -->
          <div
            class={[
              'line',
              line.level,
              { open: line === opened, marked: line === marked, at: line === cursor, selected: selected?.has(line) },
            ]}
            aria-current={line === marked || undefined}
            role="row"
            tabindex="-1"
            aria-rowindex={index + 1}
            onclick={(event) => onclick(event, line)}
          >
            <span class="mark" role="gridcell"><LevelMark level={line.level} {isShort} /></span>
            <span class="time" role="gridcell" title={isoText(line.ms, route.zone)}>
              {spansDays ? dateTimeText(line.ms, route.zone) : clockText(line.ms, route.zone)}
            </span>
            {#each shownColumns as column, position (position)}
              {const value = $derived(fieldValue(line, column))}
              {#if column === SERVICE && value}
                <span class="cell service" role="gridcell" style:--colour={colourOf(value)}>{value}</span>
              {:else}<span class="cell" role="gridcell">{value}</span>{/if}
            {/each}
            {#if shownMode !== 'none'}
              <!-- prettier-ignore -->
              <span class={['text', { raw: shownMode === 'raw' }]} role="gridcell">{#each pieces(line) as { text, kind, marked, wraps }, at (at)}{#if marked}<mark class={[kind, { wraps }]}>{text}</mark>{:else}<span class={[kind, { wraps }]}>{text}</span>{/if}{/each}</span>
            {/if}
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
    align-content: start;
    column-gap: var(--space-3);
    padding: 3px var(--space-3) 2px;
    border-bottom: 1px solid color-mix(in srgb, var(--line) 55%, transparent);
  }
  .line {
    height: 100%;
    white-space: pre;
    cursor: default;
  }
  .head {
    padding-block: var(--space-1);
    border-color: var(--line);
    color: var(--dim);
    font: 500 var(--size-s) / 20px var(--sans);
  }
  .head button {
    padding: 0;
    border: 0;
    background: none;
    text-align: left;
    cursor: pointer;
  }
  .head button:hover {
    color: var(--ink);
  }
  .error,
  .fatal {
    background: color-mix(in srgb, var(--error-tint) 55%, transparent);
  }
  .line:hover,
  .at {
    background: var(--hover);
  }
  .at {
    box-shadow: inset 2px 0 var(--edge);
  }
  .line:is(.selected, .open) {
    background: var(--hover);
    box-shadow: inset 3px 0 var(--ink);
  }
  .lines .line.marked {
    background: var(--mark);
    box-shadow: inset 3px 0 var(--warn);
  }
  .mark {
    display: flex;
    align-items: center;
    height: 20px;
  }
  .time,
  .key {
    color: var(--dim);
  }
  .value {
    color: color-mix(in srgb, var(--ink) 65%, var(--dim));
  }
  .text:not(.raw) .message {
    font-weight: 600;
  }
  .cell,
  .text {
    overflow: hidden;
    text-overflow: ellipsis;
  }
  .service {
    font-family: var(--sans);
  }
  .service::before {
    content: '';
    display: inline-block;
    width: 8px;
    height: 8px;
    margin-right: var(--space-2);
    border-radius: 50%;
    background: var(--colour);
  }
  .text {
    unicode-bidi: plaintext;
    text-align: left;
  }
  /* A generated break is not copied with the text. */
  .wraps::after {
    content: '\a';
  }
  .stacked .line {
    padding-block: 6px 5px;
    column-gap: var(--space-2);
  }
  .stacked .text {
    grid-column: 1 / -1;
  }
  mark {
    border-radius: 2px;
    background: var(--mark);
  }
  .text mark,
  .marked :is(.time, .key) {
    color: var(--ink);
  }
</style>
