<!-- A panel with its title. The title opens its query in the page of its signal. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { activeQueries } from '../../api/activity'
  import { fetchTraceMarks } from '../../api/exemplars'
  import { INTEGRATION_TAG } from '../../api/integrations'
  import { query as ask } from '../../api/query.svelte'
  import type { DocumentEntry } from '../../api/documents'
  import type { ChartEvent } from '../../components/chartOptions'
  import Icon from '../../components/Icon.svelte'
  import Placeholder from '../../components/Placeholder.svelte'
  import { withIntervals } from '../../language/promql'
  import { fileName, tableFile, type TableFormat } from '../../state/files'
  import { incomplete } from '../../state/incomplete.svelte'
  import { download } from '../../state/notice.svelte'
  import { href, route } from '../../state/route.svelte'
  import type { TimeRange } from '../../state/time'
  import { fetchBlindHints } from './blindHints'
  import { isTooEarly, METRICS_EXIST, whyEmpty } from './emptiness'
  import { panelTable } from './exports'
  import { savePicture } from './print'
  import type { PanelNeeds } from './layout'
  import { shownLinks } from './links'
  import { targetText, type Dashboard, type Panel } from './model'
  import { modernized, SINGLE_VALUES } from './older'
  import { fetchPanel, queryOf, withRefIds } from './panelData'
  import { describe, exploreUrl, memoryHours, withUnit } from './panelFacts'
  import PanelInspector from './PanelInspector.svelte'
  import PanelMarks from './PanelMarks.svelte'
  import PanelMenu from './PanelMenu.svelte'
  import { pointsAcross, relativeText } from './panelTimes'
  import { PANEL_KINDS, type PanelProps } from './panels/kinds'
  import { valueOfNothing } from './panels/values'
  import type { PanelSeries } from './related'
  import RelatedLinks from './RelatedLinks.svelte'
  import type { ShownColumn } from './settings'
  import { interpolate, type Values } from './variables'
  import { isolatedSeries, isolateSeries } from './viewState'
  import { showsExtremes, skipsSamples, worstOf } from './worstValues'

  interface Props {
    dashboard: Dashboard
    panel: Panel
    values: Values
    /** Names the panel in the URL. The editor's preview has none. */
    viewKey?: string
    /** The range for which `values` were found. */
    range: TimeRange
    dashboards: DocumentEntry[]
    events: ChartEvent[]
    /** Changes of the panel by their names, for its menu. */
    actions?: { title: string; run: () => void }[]
    /** Given while the panel fills the window. */
    closeFull?: () => void
    report?: (needs: PanelNeeds) => void
  }
  let {
    dashboard,
    panel: stored,
    values,
    viewKey,
    range: dashboardRange,
    dashboards,
    events,
    actions = [],
    closeFull,
    report,
  }: Props = $props()

  /** Lower panels have room only for a mark with the hint as its tooltip. */
  const HINT_ROWS_MIN = 4
  /** A value sums up the time before it, so its logs and traces are looked for at least so far back. */
  const RELATED_MS_MIN = 300_000
  /** A row of the grid with its gap, and the room that the title and the gap take from a table. */
  const [GRID_ROW_PX, AROUND_TABLE_PX] = [38, 50]

  const ROWS = new Set(['table', 'logs', 'bargauge', 'state-timeline', 'status-history'])

  let isSeen = $state(false)
  let box = $state<HTMLElement>()
  /** A folded panel keeps its last width, and with it its query. */
  let widthPx = $state(0)
  let tablePx = $state(0)
  let ownIsolated = $state.raw<string[]>([])
  let isInspected = $state(false)
  let related = $state.raw<{ series: PanelSeries[]; first: number; range: TimeRange }>()
  const isWanted = $derived((isSeen || route.isPrint) && widthPx > 0)
  const panel = $derived(modernized(stored))
  const kind = $derived(PANEL_KINDS.get(panel.type))
  const asks = $derived(kind !== undefined && kind.reads !== 'nothing')
  const points = $derived(pointsAcross(panel, widthPx))
  const answer = ask((signal) =>
    isWanted && asks ? fetchPanel(dashboard, panel, values, dashboardRange, signal, points) : undefined,
  )
  const frames = $derived(answer.data?.frames ?? [])
  const lines = $derived(answer.data?.lines ?? [])
  const range = $derived(answer.data?.range ?? dashboardRange)
  const stepS = $derived(answer.data?.stepS ?? 60)
  const sent = ask(() =>
    Promise.all(
      withRefIds(panel.targets ?? [])
        .filter(targetText)
        .map(async (target) => ({
          refId: target.refId,
          isHidden: target.hide,
          ...(await queryOf(dashboard, panel, target, values)),
        })),
    ),
  )
  const queries = $derived(sent.data ?? [])
  const hours = $derived(memoryHours(dashboardRange.endMs - dashboardRange.startMs))
  const lasting = ask(() => {
    const targets = isWanted ? withRefIds(panel.targets ?? []).filter(targetText) : []
    return Promise.all(targets.map((target) => describe(dashboard, panel, target, values, hours)))
  })
  const described = $derived(lasting.data?.map((query) => withUnit(query, panel, frames)) ?? [])
  /** Other changes of the URL must not draw the chart again. */
  const isolatedText = $derived(JSON.stringify(viewKey === undefined ? ownIsolated : isolatedSeries(viewKey)))
  const isolated = $derived(JSON.parse(isolatedText) as string[])
  const isolate = (series: string[]) =>
    viewKey === undefined ? (ownIsolated = series) : isolateSeries(viewKey, series)
  const warnings = $derived([...(answer.data?.notes ?? []), ...(answer.data?.warnings ?? [])])
  const alerted = $derived(queries.find(({ isHidden }) => !isHidden))
  const hasValues = $derived(frames.some((frame) => frame.columns.some((column) => column.values.length > 0)))
  const isEmpty = $derived(
    answer.data !== undefined &&
      !hasValues &&
      lines.length === 0 &&
      kind?.reads !== 'lines' &&
      !(SINGLE_VALUES.has(panel.type) && valueOfNothing(panel)),
  )
  const traced = $derived(
    panel.type === 'timeseries'
      ? withRefIds(panel.targets ?? []).find(
          (target) => target.exemplar && !target.hide && /histogram_quantile/.test(target.expr ?? ''),
        )
      : undefined,
  )
  const marks = ask((signal) =>
    traced && hasValues
      ? fetchTraceMarks(queries.find(({ refId }) => refId === traced.refId)?.text ?? '', range, signal).catch(() => [])
      : undefined,
  )
  const reason = ask(() => {
    const asked = queries.filter((query) => query.signal === 'metrics' && !query.isHidden).map((query) => query.text)
    return isEmpty && asked.length > 0 ? whyEmpty(asked, range) : undefined
  })
  const noValue = $derived(panel.fieldConfig?.defaults?.noValue || 'No data')
  const isEarly = $derived(dashboard.tags?.includes(INTEGRATION_TAG) && isTooEarly(noValue, reason.data ?? ''))
  const hints = ask((signal) =>
    answer.data?.silent.length
      ? fetchBlindHints(answer.data.silent, Math.min(range.endMs, Date.now()), signal)
      : undefined,
  )
  const hint = $derived(hints.data?.join('\n') ?? '')
  const text = (source: string | undefined) =>
    withIntervals(interpolate(source ?? '', values, 'text'), stepS, (range.endMs - range.startMs) / 1000)
  const title = $derived(text(panel.title).trim())
  const description = $derived(text(panel.description))
  const times = $derived(
    panel.hideTimeOverride
      ? ''
      : [
          panel.timeFrom && route.isLiveRange && relativeText(text(panel.timeFrom)),
          panel.timeShift && `${text(panel.timeShift)} earlier`,
        ]
          .filter(Boolean)
          .join(', '),
  )
  const links = $derived(shownLinks(panel.links, { dashboards, values }))
  const linksOf: PanelProps['linksOf'] = (column, row, shown) => {
    if (!column.settings.links?.length) return []
    const frame = frames.find((one) => one.columns.some((other) => other.values === column.values))
    return shownLinks(column.settings.links, { dashboards, values, frame, column, row, text: shown })
  }

  const worst = $derived(hasValues && !answer.data?.notes.length ? worstOf(panel, range, stepS) : undefined)
  const sampled = $derived(queries.filter((query) => hasValues && !query.isHidden && skipsSamples(panel, query, stepS)))
  const isSampled = $derived(sampled.length > 0)
  const hasExtremes = $derived(!answer.data?.notes.length && sampled.some((one) => showsExtremes(panel, one, stepS)))

  $effect(() => {
    // A present value whose samples have stopped is news, and must stay in view.
    const hasStopped = panel.trefoilValue === 'current' && reason.data?.startsWith(METRICS_EXIST)
    const absence = isEmpty && reason.data && !isEarly && !hasStopped && !hint && !answer.error ? noValue : ''
    const height = tablePx > 0 && !isEmpty ? Math.ceil((tablePx + AROUND_TABLE_PX) / GRID_ROW_PX) : undefined
    const hasData = answer.data && !answer.error ? hasValues || lines.length > 0 : undefined
    untrack(() => report?.({ absence, height, hasData }))
  })
  // A double click zooms out, and begins with a click.
  $effect(() => {
    void route.params
    related = undefined
  })

  function showRelated(picked?: ShownColumn, ms?: number): void {
    if (!alerted) return
    const found = frames.flatMap(({ refId, columns }) => {
      const query = queries.find((one) => one.refId === refId) ?? alerted
      return columns.filter(({ type }) => type === 'number').map((column) => ({ ...column, name: column.title, query }))
    })
    const reachMs = Math.max(RELATED_MS_MIN, stepS * 1000)
    related = {
      series: found.length > 0 ? found : [{ name: title, labels: {}, query: alerted }],
      first: Math.max(
        0,
        found.findIndex((one) => one.values === picked?.values),
      ),
      range: ms === undefined ? range : { startMs: ms - reachMs, endMs: ms + stepS * 1000 },
    }
  }

  function save(format: TableFormat): void {
    const type = format === 'csv' ? 'text/csv' : 'application/json'
    download(
      incomplete.fileName(fileName(title || panel.type, range.endMs, format)),
      tableFile(panelTable(panel, frames, lines), format),
      type,
    )
  }

  const formats = $derived<TableFormat[]>(hasValues || lines.length > 0 ? ['csv', 'json'] : [])
  const allActions = $derived([
    ...actions,
    ...(alerted ? [{ title: 'Logs and traces', run: showRelated }] : []),
    ...formats.map((format) => ({ title: `Save as ${format.toUpperCase()}`, run: () => save(format) })),
    { title: 'Save as PNG', run: () => box && savePicture(box, fileName(title || panel.type, range.endMs, 'png')) },
  ])

  function watch(element: HTMLElement): () => void {
    // The first query waits for the browser's next frame. A refresh that began in this gap would cancel it.
    const firstFrame = { loading: true, data: undefined, error: undefined }
    activeQueries.add(firstFrame)
    const observer = new IntersectionObserver(
      (entries) => {
        activeQueries.delete(firstFrame)
        if (!entries.some((entry) => entry.isIntersecting)) return
        isSeen = true
        observer.disconnect()
      },
      { rootMargin: '200px' },
    )
    observer.observe(element)
    return () => {
      activeQueries.delete(firstFrame)
      observer.disconnect()
    }
  }
</script>

<section
  class={['card', { plain: panel.transparent, full: closeFull, low: (panel.gridPos?.h ?? Infinity) <= 2 }]}
  aria-label={title || panel.type}
  aria-busy={answer.loading}
  bind:this={box}
  bind:clientWidth={null, (px) => (widthPx = px || widthPx)}
  {@attach watch}
>
  {#if title || queries.length > 0 || actions.length > 0 || closeFull}
    <header class={{ floating: !title && !closeFull }}>
      {#if title && described[0]}<a
          class="cut"
          href={exploreUrl(described[0])}
          title={description ? `${title}\n${description}` : title}
        >
          {title}
        </a>
      {:else if title}<h3 class="cut" title={description}>{title}</h3>{/if}
      {#if times}<span class="dim times cut">{times}</span>{/if}
      <PanelMarks {stepS} {worst} {hasExtremes} {isSampled} error={answer.error?.message} {warnings} {hint} />
      <span class="gap"></span>
      {#if closeFull && asks}
        <button class="button small close" aria-pressed={isInspected} onclick={() => (isInspected = !isInspected)}>
          Data and query
        </button>
      {/if}
      <span class="more">
        <PanelMenu title={title || panel.type} {links} queries={described} actions={allActions} />
      </span>
      {#if closeFull}
        <button class="button quiet icon close" aria-label="Close" title="Close  Esc" onclick={closeFull}>
          <Icon name="close" />
        </button>
      {/if}
    </header>
  {/if}
  <div class={['body', { waiting: answer.isAwaited && frames.length > 0 }]}>
    {#if isInspected}<PanelInspector
        queries={queries.map(({ signal, text }) => ({ text, url: href(signal, { q: text }) }))}
        {stepS}
        table={panelTable(panel, frames, lines)}
      />
    {:else if !kind}
      <div class="unknown vstack">
        <p>
          Panels of the type <strong>{panel.type}</strong> are not supported. {queries.length > 0
            ? 'The panel has these queries:'
            : ''}
        </p>
        {#each described as query, at (at)}<p class="row">
            <code class="gap cut dim" title={query.text}>{query.text}</code>
            <a class="button small" href={exploreUrl(query)}>Explore</a>
          </p>{/each}
      </div>
    {:else if answer.error && frames.length === 0}
      <p class="fault">{answer.error.message}</p>
    {:else if isEmpty}
      <p class="none dim" title={hint || reason.data}>
        <span>{isEarly ? 'Waiting for samples' : noValue}</span><small class={{ 'level-warn': hint }}>
          {hint || warnings.join(' ') || reason.data}
        </small>
      </p>
    {:else if answer.data || !asks}
      <svelte:boundary>
        <kind.component
          {panel}
          {values}
          {dashboards}
          {frames}
          {lines}
          {range}
          {stepS}
          {events}
          marks={marks.data ?? []}
          {linksOf}
          {isolated}
          {isolate}
          pick={showRelated}
          measured={(px) => (tablePx = px)}
          isFull={closeFull !== undefined}
        />
        {#snippet failed(error, reset)}
          <p class="fault">
            The panel cannot be drawn: {String(error)} <button class="button small" onclick={reset}>Try again</button>
          </p>
        {/snippet}
      </svelte:boundary>
    {:else}
      <Placeholder shape={ROWS.has(panel.type) ? 'rows' : SINGLE_VALUES.has(panel.type) ? 'figure' : 'chart'} />
    {/if}
  </div>
  {#if hint && !isEmpty && (panel.gridPos?.h ?? HINT_ROWS_MIN) >= HINT_ROWS_MIN}<p
      class="hint level-warn"
      role="note"
      title={hint}
    >
      {hint}
    </p>{/if}
  {#if closeFull}
    {#each warnings as note, at (at)}<p class="hint dim" role="note">{note}</p>{/each}
  {/if}
  {#if related}<RelatedLinks {...related} close={() => (related = undefined)} />{/if}
</section>

<style>
  section {
    position: relative;
    display: flex;
    flex-direction: column;
    height: 100%;
    min-height: 0;
  }
  .plain {
    border-color: transparent;
    background: none;
    box-shadow: none;
  }
  header {
    display: flex;
    align-items: center;
    gap: 6px;
    height: 36px;
    padding: var(--space-1) var(--space-1) 0 var(--space-3);
  }
  .low header {
    height: 24px;
  }
  /* A panel without a title gives all its room to its content. */
  .floating {
    position: absolute;
    inset: 0 0 auto;
    pointer-events: none;
  }
  .floating > :not(.gap) {
    z-index: 1;
    pointer-events: auto;
  }
  .floating > .more:focus-within {
    z-index: 4;
  }
  .hint {
    flex: none;
    max-height: 34px;
    padding: 0 var(--space-3) var(--space-1);
    overflow: auto;
    font-size: var(--size-xs);
    line-height: 15px;
  }
  header > a,
  h3 {
    color: var(--ink);
    font-weight: 600;
  }
  .times {
    flex: none;
    font-size: var(--size-xs);
  }
  .more {
    position: absolute;
    right: var(--space-1);
    border-radius: var(--round);
    background: var(--card);
    opacity: 0;
  }
  section:hover .more,
  .more:focus-within {
    opacity: 1;
  }
  @media (hover: none) {
    section:not(.full) header {
      padding-right: var(--space-6);
    }
    .more {
      opacity: 1;
    }
  }
  .full {
    border: 0;
  }
  .full header {
    height: 44px;
    padding: 6px 8px 0 16px;
  }
  .full header > :is(a, h3) {
    font-size: var(--size-l);
  }
  .full .more {
    position: static;
    opacity: 1;
  }
  .body {
    flex: 1;
    min-height: 0;
  }
  .body > :global(.placeholder) {
    min-height: 0;
  }
  .waiting {
    opacity: 0.6;
  }
  .unknown {
    grid-template-columns: minmax(0, 1fr);
    max-height: 100%;
    padding: var(--space-2) var(--space-3);
    overflow: auto;
  }
  .fault {
    padding: 8px 12px;
    color: var(--error);
    font: var(--mono);
    overflow: auto;
    max-height: 100%;
    overflow-wrap: anywhere;
  }
  .none {
    display: grid;
    container-type: size;
    place-content: safe center;
    height: 100%;
    padding: 0 4px;
    text-align: center;
    overflow: hidden;
  }
  .none small {
    font-size: var(--size-xs);
    line-height: 15px;
    overflow-wrap: anywhere;
  }
  @container (height < 64px) or (width < 130px) or ((height < 110px) and (width < 260px)) {
    .none small {
      display: none;
    }
  }
</style>
