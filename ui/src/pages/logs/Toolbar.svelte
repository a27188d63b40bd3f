<!-- Row above the lines: their views, the search in them, the live tail and the other actions. -->
<script lang="ts">
  import { asApiError } from '../../api/client'
  import type { Line } from '../../api/loki'
  import { ParsedQuery } from '../../api/parsedQuery'
  import ActionMenu from '../../components/ActionMenu.svelte'
  import AddToDashboard from '../../components/AddToDashboard.svelte'
  import AlertWhen from '../../components/AlertWhen.svelte'
  import Icon from '../../components/Icon.svelte'
  import PinButton from '../../components/PinButton.svelte'
  import Tabs from '../../components/Tabs.svelte'
  import { isSorted } from '../../language/resultKind'
  import { firstSelector } from '../../language/syntax'
  import { addShortcuts } from '../../state/keys.svelte'
  import { incomplete } from '../../state/incomplete.svelte'
  import { download, notice } from '../../state/notice.svelte'
  import { loadPart } from '../../state/parts'
  import { go, route } from '../../state/route.svelte'
  import { countText, fullCount } from '../../state/units'
  import type { Format } from './download'
  import { allLines } from './lines.svelte'
  import { LINE_FIELD, type LineMode } from '../../components/logRow'
  import type { Tail } from './tail.svelte'

  interface Props {
    query: string
    lines: Line[]
    /** Whether the query may have more lines than `lines`. */
    isCut: boolean
    wrap: boolean
    columns: string[]
    mode: LineMode
    view: string
    partial: boolean
    warnings: string[]
    tail: Tail | undefined
    found: string
    cursorAt: number
    find: (from: number, distance: number) => void
    showView: (name: string) => void
    explain: () => void
    resume: () => void
  }
  let {
    query,
    lines,
    isCut,
    wrap,
    columns,
    mode,
    view,
    partial,
    warnings,
    tail,
    found = $bindable(),
    cursorAt,
    find,
    showView,
    explain,
    resume,
  }: Props = $props()

  const parsed = new ParsedQuery(() => query, 'logql')
  const FORMATS: Record<Format, string> = { txt: 'text', json: 'JSON lines', csv: 'CSV' }
  const DOWNLOAD_MAX = 500_000
  /** Widths below which the row leaves out parts. If it wrapped beside an opened line, that line would move from under the pointer. */
  const [NARROW_PX, TINY_PX] = [800, 620]
  const VIEWS = [
    { id: '', title: 'Lines' },
    { id: 'patterns', title: 'Patterns', hint: 'Group log lines by pattern  p' },
    { id: 'differs', title: 'Compare', hint: 'Compare two selections  d' },
  ]

  let width = $state(innerWidth)
  let box = $state<HTMLInputElement>()
  const isOldestFirst = $derived(route.get('order') === 'oldest')
  const shownPart = $derived(isSorted(query) ? 'First' : isOldestFirst ? 'Oldest' : 'Newest')
  const matches = $derived(
    found ? lines.filter((line) => line.text.toLowerCase().includes(found.toLowerCase())).length : 0,
  )

  async function save(format: Format): Promise<void> {
    const controller = new AbortController()
    const hasColumnOfText = columns.some((name) => lines[0]?.labels[name] === undefined)
    const question = { query, range: route.range, forward: isOldestFirst, partial, describe: hasColumnOfText }
    try {
      const { fileOf } = await import('./download')
      const { lines: all, cut } = tail
        ? { lines, cut: undefined }
        : await allLines(
            question,
            DOWNLOAD_MAX,
            (count) => notice.show(`${fullCount(count)} lines…`),
            controller.signal,
          )
      download(
        incomplete.fileName(`trefoil-logs.${format}`, cut !== undefined),
        fileOf(all, format, columns, mode === 'none' && columns.length > 0),
      )
      if (cut) notice.show(`${cut}.`)
    } catch (error) {
      notice.show(asApiError(error).message)
    } finally {
      controller.abort()
    }
  }

  const toggleMode = (next: LineMode) => go({ line: mode === next ? null : next }, { replace: true })
  /** Without a choice, a panel has the same columns as the page. */
  const panelOptions = $derived({
    ...(route.get('cols') && { displayedFields: mode === 'none' ? columns : [...columns, LINE_FIELD] }),
    ...(route.get('wrap') && { wrapLogMessage: true }),
    ...(isOldestFirst && { sortOrder: 'Ascending' }),
  })

  const actions = $derived([
    { title: 'Wrap', hint: 'Wrap long lines  w', isOn: wrap, run: () => go({ wrap: !wrap }, { replace: true }) },
    { title: 'Raw lines', hint: 'Lines as they were written  r', isOn: mode === 'raw', run: () => toggleMode('raw') },
    columns.length > 0 && { title: 'Only columns', isOn: mode === 'none', run: () => toggleMode('none') },
    { title: 'Oldest first', isOn: isOldestFirst, run: () => go({ order: isOldestFirst ? null : 'oldest' }) },
    { title: 'Explain', hint: 'How the server answers the query  e', run: explain },
    {
      title: 'Fetch debug data',
      hint: 'Debug logs and unsampled spans of the last ten minutes, from the disks of agents',
      run: () =>
        parsed.use(async (syntax) =>
          (await loadPart(() => import('../../api/fetchDetail')))?.fetchDetail(firstSelector(syntax)),
        ),
    },
    ...Object.entries(FORMATS).map(([format, name]) => ({
      title: `Download as ${name}`,
      run: () => save(format as Format),
    })),
  ])

  function onkeydown(event: KeyboardEvent): void {
    if (event.key === 'Enter') find(cursorAt, event.shiftKey ? -1 : 1)
    else if (event.key === 'Escape') {
      found = ''
      box?.blur()
    }
  }

  $effect(() => addShortcuts([{ keys: '/', label: 'find in the loaded lines', run: () => box?.focus() }]))
</script>

<div class={{ narrow: width < NARROW_PX }} bind:clientWidth={width}>
  <Tabs label="Views of the logs" tabs={VIEWS} current={view} choose={showView}>
    <span class="caption row" role="status">
      {#if tail?.error}<span class="level-error">{tail.error}</span>
      {:else if tail?.paused}
        <button class="button small" onclick={resume}>
          {fullCount(tail.waiting)} new · <kbd>Space</kbd> to resume
        </button>
      {:else if tail}<i class="dot" data-tone="good"></i><span class="wide">{countText(lines.length, 'line')}</span>
      {:else if isCut && !view}<span class="wide">{shownPart} {fullCount(lines.length)} loaded</span>{/if}
      {#if tail?.dropped}<span class="badge" data-tone="warn">{countText(tail.dropped, 'line')} dropped</span>{/if}
      {#if partial && !tail}<span class="badge" data-tone="warn">partial result</span>{/if}
    </span>
    <span class={['row', { wide: !found && (width < TINY_PX || tail) }]}>
      <input
        class="input"
        type="search"
        placeholder="Find in these lines"
        aria-label="Find in the loaded lines"
        bind:this={box}
        bind:value={found}
        {onkeydown}
      />
      {#if found}<span class="badge">{fullCount(matches)}</span>{/if}
    </span>
    <button
      class="button small"
      aria-pressed={tail !== undefined}
      onclick={() => go({ live: !tail, open: null })}
      title="Live tail  l"
    >
      <Icon name={tail ? 'pause' : 'play'} size={12} />Live
    </button>
    {#if width >= TINY_PX}<AlertWhen {query} language="logql" />{/if}
    <ActionMenu {actions} small quiet={false}>
      {#if width < TINY_PX}<AlertWhen {query} language="logql" />{/if}
      <AddToDashboard queries={[query]} language="logql" options={panelOptions} />
      <PinButton selection={{ logs: [query] }} />
    </ActionMenu>
  </Tabs>
</div>
{#each tail ? [] : warnings.filter((text) => !incomplete.reasons.includes(text)) as warning, at (at)}
  <p class="callout" data-tone="warn">{warning}</p>
{/each}

<style>
  .input {
    width: 160px;
    min-height: 24px;
    padding-block: 0;
    border-color: var(--outline);
    font-size: var(--size-s);
  }
  p {
    margin: var(--space-2);
  }
  .narrow .wide:not(:focus-within) {
    position: absolute;
    width: 1px;
    overflow: hidden;
    clip-path: inset(50%);
  }
</style>
