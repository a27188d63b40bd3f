<!-- A panel with its title. The title opens its query in the page of its signal. -->
<script lang="ts">
  import { fetchTraceMarks } from '../../api/exemplars'
  import { INTEGRATION_TAG } from '../../api/integrations'
  import { query as ask } from '../../api/query.svelte'
  import type { DocumentEntry } from '../../api/documents'
  import AlertWhen from '../../components/AlertWhen.svelte'
  import type { ChartEvent } from '../../components/chartOptions'
  import Icon from '../../components/Icon.svelte'
  import Menu from '../../components/Menu.svelte'
  import { withIntervals } from '../../language/promql'
  import { fileName, tableFile, type TableFormat } from '../../state/files'
  import { incomplete } from '../../state/incomplete.svelte'
  import { download } from '../../state/notice.svelte'
  import { href, route } from '../../state/route.svelte'
  import type { TimeRange } from '../../state/time'
  import { fetchBlindHints } from './blindHints'
  import { isTooEarly, whyEmpty } from './emptiness'
  import { panelTable } from './exports'
  import { savePicture } from './print'
  import { shownLinks } from './links'
  import { targetText, type Dashboard, type Panel } from './model'
  import { modernized, SINGLE_VALUES } from './older'
  import { fetchPanel, queryOf } from './panelData'
  import { pointsAcross, relativeText } from './panelTimes'
  import { PANEL_KINDS, type PanelProps } from './panels/kinds'
  import { valueOfNothing } from './panels/values'
  import { interpolate, LANGUAGES, type Values } from './variables'

  interface Props {
    dashboard: Dashboard
    panel: Panel
    values: Values
    /** The range for which `values` were found. */
    range: TimeRange
    dashboards: DocumentEntry[]
    events: ChartEvent[]
    /** Changes of the panel by their names, for its menu. */
    actions?: { title: string; run: () => void }[]
    /** Given while the panel fills the window. */
    closeFull?: () => void
  }
  let {
    dashboard,
    panel: stored,
    values,
    range: dashboardRange,
    dashboards,
    events,
    actions = [],
    closeFull,
  }: Props = $props()

  /** Lower panels have room only for a mark with the hint as its tooltip. */
  const HINT_ROWS_MIN = 4

  let isSeen = $state(false)
  let box = $state<HTMLElement>()
  let widthPx = $state(0)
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
  const queries = $derived(
    (panel.targets ?? []).filter(targetText).map((target) => {
      const { signal, text } = queryOf(dashboard, panel, target, values)
      return { text, signal, isHidden: target.hide, url: href(signal, { q: text }) }
    }),
  )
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
      ? panel.targets?.find((target) => target.exemplar && !target.hide && /histogram_quantile/.test(target.expr ?? ''))
      : undefined,
  )
  const marks = ask((signal) =>
    traced && hasValues
      ? fetchTraceMarks(queryOf(dashboard, panel, traced, values).text, range, signal).catch(() => [])
      : undefined,
  )
  const reason = ask(() => {
    const asked = queries.filter((query) => query.signal === 'metrics' && !query.isHidden).map((query) => query.text)
    return isEmpty && asked.length > 0 ? whyEmpty(asked, range) : undefined
  })
  const emptyText = $derived.by(() => {
    const own = panel.fieldConfig?.defaults?.noValue || 'No data'
    return dashboard.tags?.includes(INTEGRATION_TAG) && isTooEarly(own, reason.data ?? '') ? 'Waiting for samples' : own
  })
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

  function save(format: TableFormat): void {
    const type = format === 'csv' ? 'text/csv' : 'application/json'
    download(
      incomplete.fileName(fileName(title || panel.type, range.endMs, format)),
      tableFile(panelTable(panel, frames, lines), format),
      type,
    )
  }

  function watch(element: HTMLElement): () => void {
    const observer = new IntersectionObserver(
      (entries) => {
        if (!entries.some((entry) => entry.isIntersecting)) return
        isSeen = true
        observer.disconnect()
      },
      { rootMargin: '200px' },
    )
    observer.observe(element)
    return () => observer.disconnect()
  }
</script>

<section
  class="card"
  class:plain={panel.transparent}
  class:full={closeFull}
  aria-label={title || panel.type}
  aria-busy={answer.loading}
  bind:this={box}
  bind:clientWidth={widthPx}
  {@attach watch}
>
  {#if title || queries.length > 0 || actions.length > 0 || closeFull}
    <header class:floating={!title && !closeFull}>
      {#if title && queries[0]}<a
          class="cut"
          href={queries[0].url}
          title={description ? `${title}\n${description}` : title}
        >
          {title}
        </a>
      {:else if title}<h3 class="cut" title={description}>{title}</h3>{/if}
      {#if times}<span class="dim times cut">{times}</span>{/if}
      {#if answer.error}<span class="level-error" title={answer.error.message}>!</span>{/if}
      {#if answer.data?.notes.length}<span class="level-warn" title={answer.data.notes.join('\n')}>!</span>{/if}
      {#if hint}<span class="level-warn" title={hint}>!</span>{/if}
      <span class="gap"></span>
      <span class="more">
        <Menu label="More: {title || panel.type}" align="right" quiet small>
          {#snippet button()}<Icon name="more" size={14} />{/snippet}
          {#snippet children(close)}
            <div class="menu">
              {#each links as link (link)}<a
                  href={link.url}
                  target={link.isOutside ? '_blank' : undefined}
                  rel="noopener"
                >
                  {link.title}
                </a>{/each}
              {#each queries as query, at (at)}<a class="mono cut" href={query.url}>{query.text}</a>{/each}
              {#each actions as action (action.title)}
                <button
                  class="button quiet"
                  onclick={() => {
                    close()
                    action.run()
                  }}
                >
                  {action.title}
                </button>
              {/each}
              {#if alerted}<AlertWhen query={alerted.text} language={LANGUAGES[alerted.signal]} isSmall={false} />{/if}
              {#if hasValues || lines.length > 0}
                {#each [['csv', 'Save as CSV'], ['json', 'Save as JSON']] as const as [format, name] (format)}
                  <button
                    class="button quiet"
                    onclick={() => {
                      close()
                      save(format)
                    }}
                  >
                    {name}
                  </button>
                {/each}
              {/if}
              <button
                class="button quiet"
                onclick={async () => {
                  close()
                  if (box) await savePicture(box, fileName(title || panel.type, range.endMs, 'png'))
                }}
              >
                Save as PNG
              </button>
            </div>
          {/snippet}
        </Menu>
      </span>
      {#if closeFull}
        <button class="button quiet icon close" aria-label="Close" title="Close  Esc" onclick={closeFull}>
          <Icon name="close" />
        </button>
      {/if}
    </header>
  {/if}
  <div class="body" class:waiting={answer.isAwaited && frames.length > 0}>
    {#if !kind}
      <div class="unknown">
        <p>
          Panels of the type <strong>{panel.type}</strong> are not supported. {queries.length > 0
            ? 'The panel has these queries:'
            : ''}
        </p>
        {#each queries as query, at (at)}<a class="mono" href={query.url}>{query.text}</a>{/each}
      </div>
    {:else if answer.error && frames.length === 0}
      <p class="fault">{answer.error.message}</p>
    {:else if isEmpty}
      <p class="none dim" title={hint || reason.data}>
        <span>{emptyText}</span><small class:level-warn={hint}>
          {hint || answer.data?.notes.join(' ') || reason.data}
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
          isFull={closeFull !== undefined}
        />
        {#snippet failed(error, reset)}
          <p class="fault">
            The panel cannot be drawn: {String(error)} <button class="button small" onclick={reset}>Try again</button>
          </p>
        {/snippet}
      </svelte:boundary>
    {:else}<p class="none dim late">Waiting …</p>{/if}
  </div>
  {#if hint && !isEmpty && (panel.gridPos?.h ?? HINT_ROWS_MIN) >= HINT_ROWS_MIN}<p
      class="hint level-warn"
      role="note"
      title={hint}
    >
      {hint}
    </p>{/if}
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
  }
  header {
    display: flex;
    align-items: center;
    gap: 6px;
    height: 26px;
    padding: 4px 4px 0 10px;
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
    padding: 0 10px 4px;
    overflow: auto;
    font-size: 11px;
    line-height: 15px;
  }
  header > a,
  h3 {
    color: var(--ink);
    font-size: 12px;
    font-weight: 600;
  }
  .times {
    flex: none;
    font-size: 11px;
  }
  .more {
    position: absolute;
    right: 4px;
    background: var(--card);
    opacity: 0;
  }
  section:hover .more,
  .more:focus-within {
    opacity: 1;
  }
  .full {
    border: 0;
  }
  .full header {
    height: 44px;
    padding: 6px 8px 0 16px;
  }
  .full header > :is(a, h3) {
    font-size: 15px;
  }
  .full .more {
    position: static;
    opacity: 1;
  }
  .body {
    flex: 1;
    min-height: 0;
  }
  .waiting {
    opacity: 0.6;
  }
  .menu {
    display: grid;
    width: min(420px, 80vw);
  }
  .menu a:not(.button) {
    padding: 2px 6px;
  }
  .unknown {
    display: grid;
    gap: 4px;
    padding: 8px 12px;
    overflow: auto;
    height: 100%;
    align-content: start;
  }
  .unknown a {
    overflow-wrap: anywhere;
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
    font-size: 11px;
    line-height: 15px;
    overflow-wrap: anywhere;
  }
  @container (height < 64px) or (width < 130px) or ((height < 110px) and (width < 260px)) {
    .none small {
      display: none;
    }
  }
  /* Most answers come before anybody could read this. */
  .late {
    animation: appear 0s 0.4s both;
  }
  @keyframes appear {
    from {
      visibility: hidden;
    }
  }
</style>
