<!-- Log lines: query, histogram, fields, list, detail, live tail. -->
<script lang="ts" module>
  /** One can type as soon as the editor is drawn. When the application starts, everything else follows after that. */
  let isEditorDrawn = $state(false)
</script>

<script lang="ts">
  import { untrack } from 'svelte'
  import { asApiError } from '../../api/client'
  import { findLine } from '../../api/lineId'
  import { fetchLineCount, formatLogQuery, type Line } from '../../api/loki'
  import { ParsedQuery } from '../../api/parsedQuery'
  import { query as ask } from '../../api/query.svelte'
  import { keepRefreshing } from '../../api/refresh'
  import { parseQuery } from '../../api/syntax'
  import PageBuilder from '../../components/builder/PageBuilder.svelte'
  import Editor from '../../components/Editor.svelte'
  import ErrorBox from '../../components/ErrorBox.svelte'
  import Placeholder from '../../components/Placeholder.svelte'
  import QueryPage from '../../components/QueryPage.svelte'
  import Waiting from '../../components/Waiting.svelte'
  import {
    ALL_STREAMS,
    countQuery,
    isWords,
    orderOf,
    sortedBy,
    unparsedNames,
    withLineFilter,
    withoutSort,
    withTrailingWords,
    withValue,
    wordsToQuery,
    type FieldName,
  } from '../../language/logql'
  import { isDistinct, isMetricQuery, isTableQuery } from '../../language/resultKind'
  import { addShortcuts } from '../../state/keys.svelte'
  import { copyText, notice } from '../../state/notice.svelte'
  import { loadPart } from '../../state/parts'
  import { go, open as openUrl, permanentAddress, route } from '../../state/route.svelte'
  import { rememberQuery } from '../../state/settings.svelte'
  import { countText, fullCount } from '../../state/units'
  import { copyTexts, copyWithTimes } from './copy'
  import FieldPanel from './FieldPanel.svelte'
  import Footer from './Footer.svelte'
  import Histogram from './Histogram.svelte'
  import { nextMatch, searchedTexts } from './line'
  import { LineLoader } from './lines.svelte'
  import { closeContext, LinkedContext } from './linkedContext.svelte'
  import { followLinkedLine } from './linkedLine.svelte'
  import { fieldOfLines } from './listFields'
  import LogList from './LogList.svelte'
  import type { LineMode } from '../../components/logRow'
  import { Tail } from './tail.svelte'
  import Toolbar from './Toolbar.svelte'
  import { traceLink } from './traceLink'

  const LIVE_REFRESH_MS = 5000

  let editor = $state<Editor>()
  let list = $state<LogList>()
  let text = $state(route.get('q'))
  let isExplained = $state(false)
  let cursor = $state.raw<Line | undefined>()
  let selected = $state.raw(new Set<Line>())
  let tail = $state.raw<Tail | undefined>()

  // Words become a query when they are run, and also when they arrive in an address.
  const query = $derived.by(() => {
    const asked = route.get('q').trim()
    return asked === '' ? ALL_STREAMS : isWords(asked) ? wordsToQuery(asked) : asked
  })
  const parsed = new ParsedQuery(() => query, 'logql')
  const isTable = $derived(isTableQuery(query))
  const isMetric = $derived(isTable || isMetricQuery(query))
  const wrap = $derived(route.get('wrap') === '1' || innerWidth < 720)
  const mode = $derived((['raw', 'none'] as LineMode[]).find((one) => one === route.get('line')) ?? 'message')
  const found = $derived(route.get('find'))
  const view = $derived(route.get('view'))
  const contextId = $derived(isMetric ? '' : route.get('context'))
  const isLive = $derived(route.get('live') === '1' && !isMetric && !contextId)
  const partial = $derived(route.get('partial') === '1')
  const loader = new LineLoader(() =>
    isMetric || isLive || contextId
      ? undefined
      : { query, range: route.range, forward: route.get('order') === 'oldest', partial },
  )
  followLinkedLine(loader, (line) => (cursor = line))
  const linked = new LinkedContext(() => (isMetric ? undefined : query))
  const context = $derived(linked.present)
  const lines = $derived((context ?? tail ?? loader).lines)
  const chosen = $derived(lines.filter((line) => selected.has(line)))
  const hasSeveralServices = $derived(lines.some((line) => line.labels.service_name !== lines[0]?.labels.service_name))
  const columns = $derived((route.get('cols') || (hasSeveralServices ? 'service_name' : '')).split(',').filter(Boolean))
  const openId = $derived(route.get('open'))
  const opened = $derived(openId ? findLine(lines, openId) : undefined)
  const searched = $derived([...searchedTexts(parsed.last), ...(found ? [found] : [])])
  const page = $derived(loader.first.data)
  const needsCount = $derived(loader.isCurrent && loader.isCut && !isDistinct(query))
  const count = ask((signal) => {
    if (!needsCount) return undefined
    const { range } = route
    const lengthMs = Math.round(range.endMs) - Math.round(range.startMs)
    return parseQuery(query, 'logql').then((syntax) => fetchLineCount(countQuery(syntax, lengthMs, []), range, signal))
  })
  /** Number of lines in the range; undefined while it is unknown. */
  const total = $derived.by(() => {
    if (loader.isCurrent && !loader.isCut) return lines.length
    return count.isAwaited || count.error ? undefined : count.data
  })

  $effect(() => {
    requestAnimationFrame(() => setTimeout(() => (isEditorDrawn = true)))
  })
  // The detail of a line is not part of the first view, and is loaded with the first lines.
  let LineDetail = $state.raw<typeof import('./LineDetail.svelte').default>()
  $effect(() => {
    if (!LineDetail && lines.length > 0)
      void loadPart(() => import('./LineDetail.svelte')).then((part) => (LineDetail = part?.default))
  })
  // The editor follows the address, for Back and for clicks that edit the query.
  $effect(() => {
    const asked = route.get('q')
    untrack(() => (text = asked === '' ? '' : query))
  })
  $effect(() => {
    if (!isLive) return
    const live = new Tail(query)
    tail = live
    const stopRefreshing = keepRefreshing(LIVE_REFRESH_MS, () => !live.paused)
    return () => {
      stopRefreshing()
      live.close()
      tail = undefined
    }
  })

  let pasted = ''

  function run(next: string = text): void {
    // A query has a selector, so a pasted text without one is words, whatever its dashes and brackets.
    const isPasted = pasted !== '' && next.trim() === pasted
    const asked =
      isWords(next) || (isPasted && !next.includes('{')) ? wordsToQuery(next, isPasted) : withTrailingWords(next.trim())
    text = asked
    rememberQuery('logs', asked)
    route.refresh()
    go({ q: asked, open: null, context: null, partial: null, hide: null, only: null })
  }

  const keep = (field: FieldName, value: string, kept: boolean) =>
    parsed.use((syntax) => run(withValue(syntax, fieldOfLines(field, lines), value, kept)))
  const toggleColumn = (name: string) =>
    go(
      // A lone comma keeps the default column from coming back.
      { cols: (columns.includes(name) ? columns.filter((one) => one !== name) : [...columns, name]).join(',') || ',' },
      { replace: true },
    )
  const showView = (name: string) => go({ view: name || null, open: null, context: null })
  const toggleView = (name: string) => showView(view === name ? '' : name)

  function toggleContext(): void {
    const line = opened ?? cursor
    if (contextId) closeContext()
    else if (line) linked.show(line)
  }

  function dismiss(): void {
    if (opened) go({ open: null }, { replace: true })
    else if (contextId) closeContext()
    else loader.first.stop()
  }

  function pick(line: Line, extend: boolean): void {
    if (extend && cursor) {
      const [from, to] = [lines.indexOf(cursor), lines.indexOf(line)].sort((a, b) => a - b)
      selected = new Set(lines.slice(from, (to ?? 0) + 1))
      return
    }
    selected = new Set()
    cursor = line
    tail?.pause()
    go({ open: line === opened ? null : line.id }, { replace: true })
  }

  function step(distance: number): void {
    const at = lines.findIndex((line) => line === cursor)
    const next = (at < 0 && context?.marked) || lines[Math.max(0, Math.min(lines.length - 1, at + distance))]
    if (!next) return
    cursor = next
    list?.reveal(next)
    if (opened) go({ open: next.id }, { replace: true })
  }

  function find(from: number, distance: number): void {
    const line = nextMatch(lines, found, from, distance)
    if (!line) return
    cursor = line
    list?.reveal(line)
  }

  async function format(): Promise<void> {
    try {
      text = await formatLogQuery(text)
    } catch (error) {
      notice.show(asApiError(error).message)
    }
  }

  function openTrace(): void {
    const line = opened ?? cursor
    const url = line && traceLink(line)
    if (url) openUrl(url)
  }

  function resume(): void {
    tail?.resume()
    list?.toTop()
  }

  $effect(() =>
    addShortcuts([
      { keys: 'q', label: 'focus the query', run: () => editor?.focus() },
      { keys: 'Ctrl+Enter', label: 'run the query', run: () => run() },
      { keys: 'j', label: 'next line', run: () => step(1) },
      { keys: 'k', label: 'previous line', run: () => step(-1) },
      { keys: 'ArrowDown', label: 'next line', run: () => step(1) },
      { keys: 'ArrowUp', label: 'previous line', run: () => step(-1) },
      { keys: 'Enter', label: 'open the line', run: () => cursor && go({ open: cursor.id }, { replace: true }) },
      { keys: 'Escape', label: 'close, stop', run: dismiss },
      { keys: 'x', label: 'trace of the line', run: openTrace },
      { keys: 'o', label: 'show the context', run: toggleContext },
      {
        keys: 'y',
        label: 'copy a link to the line',
        run: () => cursor && copyText(permanentAddress({ open: cursor.id }), 'Link copied.'),
      },
      {
        keys: 'Ctrl+C',
        label: 'copy lines with time and labels',
        run: () => copyWithTimes(chosen.length > 0 || !cursor ? chosen : [cursor]),
      },
      { keys: 'w', label: 'wrap long lines', run: () => go({ wrap: !wrap }, { replace: true }) },
      { keys: 'r', label: 'raw lines', run: () => go({ line: mode === 'raw' ? null : 'raw' }, { replace: true }) },
      { keys: 'l', label: 'live', run: () => go({ live: !isLive, open: null, context: null }) },
      { keys: 'Space', label: 'pause and resume', run: () => (tail?.paused ? resume() : tail?.pause()) },
      { keys: 'd', label: 'compare', run: () => toggleView('differs') },
      { keys: 'p', label: 'patterns', run: () => toggleView('patterns') },
      { keys: 'f', label: 'format the query', run: () => void format() },
      { keys: 'e', label: 'explain', run: () => (isExplained = true) },
    ]),
  )
</script>

{#snippet shownLines()}
  <LogList
    bind:this={list}
    {lines}
    {wrap}
    {columns}
    {mode}
    {searched}
    {opened}
    {cursor}
    marked={context?.marked}
    {selected}
    {pick}
    order={context ? undefined : orderOf(parsed.last)}
    sort={(field) => parsed.use((syntax) => run(sortedBy(syntax, field)))}
    sortByTime={() => parsed.use((syntax) => run(withoutSort(syntax)))}
    onend={() => void loader.more()}
    onscrolled={(atTop) => !atTop && tail?.pause()}
  />
{/snippet}

<svelte:document oncopy={(event) => copyTexts(event, chosen)} />
<QueryPage run={() => run()} onpaste={(text) => (pasted = text.trim())}>
  {#snippet input()}
    <Editor
      bind:this={editor}
      bind:value={text}
      language="logql"
      hint="Words, or a query such as &#123;service_name=&quot;cart&quot;&#125; |= &quot;timeout&quot;"
      error={loader.first.error}
      onrun={() => run()}
    />
  {/snippet}
  {#snippet builder()}
    <PageBuilder
      isWanted={isEditorDrawn}
      text={isWords(text) ? wordsToQuery(text) : text}
      language="logql"
      change={run}
    />
  {/snippet}
  {#snippet notes()}
    {#if loader.first.error}
      <ErrorBox
        error={loader.first.error}
        retry={() => loader.first.again()}
        partial={() => go({ partial: true })}
        shorter={() =>
          go({
            from: Math.round(route.range.endMs - (route.range.endMs - route.range.startMs) / 4),
            to: Math.round(route.range.endMs),
          })}
      />
    {:else if unparsedNames(parsed.last).length > 0 && !contextId}
      {#await loadPart(() => import('./MissingParserNote.svelte')) then part}
        {#if part}<part.default {query} {run} />{/if}
      {/await}
    {/if}
  {/snippet}
  {#if isTable}
    <section>
      {#await loadPart(() => import('./TableResult.svelte')) then part}
        {#if part}<part.default {query} {run} />{/if}
      {/await}
    </section>
  {:else if isMetric}
    <section>
      {#await loadPart(() => import('./MetricResult.svelte')) then part}
        {#if part}<part.default {query} />{/if}
      {/await}
    </section>
  {:else if contextId}
    <section>
      {#await loadPart(() => import('./ContextView.svelte')) then part}
        {#if part && context}
          <part.default {context} {list} {wrap} close={closeContext}>{@render shownLines()}</part.default>
        {/if}
      {/await}
    </section>
  {:else if isEditorDrawn}
    <div class={['facets', { opened }]}>
      <FieldPanel {query} {columns} {keep} {run} {toggleColumn} />
    </div>
    <section>
      <Histogram
        {query}
        onselect={view === 'differs'
          ? ({ startMs, endMs }) => go({ vs: `${Math.round(startMs)}-${Math.round(endMs)}` })
          : undefined}
      >
        <h2>
          {#if total !== undefined}{countText(total, 'line')}
          {:else if loader.isCurrent && lines.length > 0 && !tail && !count.loading}At least {fullCount(lines.length)} lines
          {:else}Log volume{/if}
        </h2>
      </Histogram>
      <Toolbar
        {query}
        {lines}
        {wrap}
        {columns}
        {mode}
        {view}
        {partial}
        {tail}
        isCut={loader.isCut}
        warnings={page?.warnings ?? []}
        bind:found={() => found, (find) => go({ find }, { replace: true })}
        {find}
        cursorAt={cursor ? lines.indexOf(cursor) : -1}
        {showView}
        explain={() => (isExplained = true)}
        {resume}
      />
      <Waiting query={loader.first} />
      <div class={['body', { waiting: loader.first.isAwaited && lines.length > 0 }]}>
        {#if view === 'patterns'}
          {#await loadPart(() => import('./Patterns.svelte')) then part}
            {#if part}<part.default
                {query}
                keep={(pattern, kept) =>
                  parsed.use((syntax) => run(withLineFilter(syntax, kept ? '|>' : '!>', pattern)))}
              />{/if}
          {/await}
        {:else if view === 'differs'}
          {#await loadPart(() => import('./Differs.svelte')) then part}
            {#if part}<part.default {query} {keep} />{/if}
          {/await}
        {:else if lines.length > 0 || isLive}
          {@render shownLines()}
        {:else if page && !loader.first.isAwaited}
          {#await loadPart(() => import('./NoLines.svelte')) then part}
            {#if part}<part.default {query} {run} />{/if}
          {/await}
        {:else if loader.first.loading}<Placeholder />{/if}
      </div>
    </section>
  {/if}
  {#if opened && LineDetail}
    <LineDetail
      line={opened}
      close={() => go({ open: null }, { replace: true })}
      showContext={() => linked.show(opened)}
      {keep}
      {toggleColumn}
    />
  {/if}
  {#snippet footer()}<Footer cost={isMetric || isLive ? undefined : page?.cost} {total} />{/snippet}
</QueryPage>
{#if isExplained}
  {#await loadPart(() => import('./Explain.svelte')) then part}
    {#if part}<part.default {query} close={() => (isExplained = false)} />{/if}
  {/await}
{/if}

<style>
  section {
    display: flex;
    flex: 1;
    flex-direction: column;
    min-width: 0;
  }
  .body {
    flex: 1;
    min-height: 0;
  }
  .waiting {
    opacity: 0.6;
  }
  .facets {
    display: contents;
  }
  @media (max-width: 1600px) {
    .facets.opened {
      display: none;
    }
  }
</style>
