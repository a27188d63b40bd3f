<script lang="ts">
  import { labelsKey } from '../../../api/series'
  import Chart from '../../../components/Chart.svelte'
  import type { ChartSeries } from '../../../components/chartOptions'
  import { href, open } from '../../../state/route.svelte'
  import { thresholdsOf } from '../display'
  import { isNumber, type Cell } from '../frames'
  import { isBinaryUnit, valueFormat } from '../valueFormat'
  import type { PanelProps } from './kinds'
  import { bridged, legendValue, shownSeries, type ShownSeries } from './series'

  let { panel, frames, range, stepS, events, marks, pick, isolated, isolate, isFull = false }: PanelProps = $props()

  interface LegendOptions {
    showLegend?: boolean
    displayMode?: string
    placement?: string
    calcs?: string[]
    sortBy?: string
    sortDesc?: boolean
  }

  /** Series that are drawn. More would hide each other, so the largest are taken. */
  const SERIES_MAX = 100

  const FULL_CALCULATIONS = ['lastNotNull', 'mean', 'max']

  const all = $derived(shownSeries(frames))
  const shown = $derived.by(() => {
    if (all.length <= SERIES_MAX) return all
    const sizes = new Map(
      all.map((one) => [one, one.column.values.reduce<number>((sum, cell) => sum + Math.abs(Number(cell) || 0), 0)]),
    )
    const largest = new Set(all.toSorted((a, b) => (sizes.get(b) ?? 0) - (sizes.get(a) ?? 0)).slice(0, SERIES_MAX))
    return all.filter((one) => largest.has(one))
  })
  const keyOf = ({ name, column }: ShownSeries) => name + labelsKey(column.labels)
  /** The chosen series, or all if none of them is left. */
  const visible = $derived.by(() => {
    const found = shown.filter((one) => isolated.includes(keyOf(one)))
    return found.length > 0 ? found : shown
  })

  function choose(event: MouseEvent, one: ShownSeries): void {
    const adds = event.ctrlKey || event.metaKey || event.shiftKey
    const isAlone = visible.length === 1 && visible[0] === one
    const others = visible.filter((other) => other !== one)
    const next = isAlone ? [] : !adds ? [one] : visible.includes(one) ? others : [...others, one]
    isolate(next.length === shown.length ? [] : next.map(keyOf))
  }

  const settings = $derived(visible[0]?.column.settings ?? panel.fieldConfig?.defaults ?? {})
  const formatOf = (unit: string | undefined, decimals: number | null | undefined) => {
    const format = valueFormat(unit)
    return (value: number) => format(value, decimals ?? undefined)
  }
  const format = $derived(formatOf(settings.unit, settings.decimals))
  /** How the panel stacks; single series may be excepted by another group. */
  const common = $derived(panel.fieldConfig?.defaults?.custom?.stacking ?? settings.custom?.stacking)
  const stacking = $derived(common?.mode ?? 'none')

  /** All times, with one more in each gap, so that lines end there. */
  const times = $derived.by(() => {
    const found = [...new Set(shown.flatMap((one) => one.times.filter(isNumber)))].sort((a, b) => a - b)
    const gapMs = stepS * 1500
    return found.flatMap((ms, at) => (at > 0 && ms - (found[at - 1] ?? ms) > gapMs ? [ms - stepS * 500, ms] : [ms]))
  })

  function seriesOf({ name, colour, column, times: own }: ShownSeries, index: Map<number, number>): ChartSeries {
    const { custom, unit, decimals } = column.settings
    const isNegative = custom?.transform === 'negative-Y'
    const values = new Array<number | null>(index.size).fill(null)
    column.values.forEach((cell: Cell, row) => {
      const place = index.get(Number(own[row]))
      if (place !== undefined && isNumber(cell)) values[place] = isNegative ? -cell : cell
    })
    const opacity = custom?.fillOpacity === undefined ? undefined : custom.fillOpacity / 100
    const kinds: Record<string, ChartSeries['kind']> = { bars: 'bars', points: 'points' }
    const isStepped = custom?.lineInterpolation?.startsWith('step')
    const spannedMs =
      custom?.spanNulls === true ? Infinity : Math.max(custom?.spanNulls || 0, (column.stepS ?? 0) * 1500)
    return {
      name,
      colour,
      values: bridged(values, times, spannedMs, isStepped),
      kind: kinds[custom?.drawStyle ?? ''] ?? (isStepped ? 'steps' : 'line'),
      endsAtTime: true,
      // An area between two lines is seen also where the panel names no opacity.
      fill: !opacity && custom?.fillBelowTo ? 0.35 : opacity,
      fillTo: custom?.fillBelowTo,
      width: custom?.lineWidth,
      dashed: custom?.lineStyle?.fill === 'dash' || custom?.lineStyle?.fill === 'dot',
      isNegative,
      isApart:
        stacking !== 'none' &&
        (custom?.stacking?.mode === 'none' || (custom?.stacking?.group ?? common?.group) !== common?.group),
      format: (unit ?? '') !== (settings.unit ?? '') && stacking === 'none' ? formatOf(unit, decimals) : undefined,
    }
  }

  /** Each value as its share of the sum at that time. */
  function asShares(series: ChartSeries[]): ChartSeries[] {
    const sums = (series[0]?.values ?? []).map((_, at) =>
      series.reduce((sum, one) => sum + Math.abs(one.values[at] ?? 0), 0),
    )
    const share = (value: number | null, at: number) =>
      value === null || !sums[at] ? null : (value / (sums[at] ?? 1)) * 100
    return series.map((one) => ({ ...one, values: one.values.map(share) }))
  }

  const series = $derived.by(() => {
    const index = new Map(times.map((ms, at) => [ms, at]))
    const made = shown.map((one) => seriesOf(one, index))
    return (stacking === 'percent' ? asShares(made) : made).filter((_, at) => shown[at] && visible.includes(shown[at]))
  })
  /** Bars are as wide as the shortest step, so a short last step is drawn as a whole one that the range cuts off. */
  const drawnTimes = $derived.by(() => {
    const [before, last = 0] = [times.at(-2), times.at(-1)]
    if (before === undefined || !series.some(({ kind }) => kind === 'bars')) return times
    return times.with(-1, Math.max(last, before + stepS * 1000))
  })
  /** The scale includes thresholds, so that of an alert would flatten values far below it. */
  const isInReach = (threshold: number) =>
    !settings.thresholds?.trefoilAlert ||
    settings.custom?.axisSoftMax !== undefined ||
    series.some(({ values }) => values.some((value) => (value ?? 0) * 4 >= threshold))
  const thresholds = $derived(
    (settings.custom?.thresholdsStyle?.mode ?? 'off') !== 'off'
      ? thresholdsOf(settings).filter((one) => Number.isFinite(one.value) && isInReach(one.value))
      : undefined,
  )
  const legend = $derived.by((): LegendOptions => {
    const own = (panel.options?.legend ?? {}) as LegendOptions
    if (!isFull) return own
    const calcs = [...new Set([...(own.calcs ?? []), ...FULL_CALCULATIONS])]
    return { ...own, showLegend: true, displayMode: 'table', placement: 'bottom', calcs }
  })
  const isTable = $derived(legend.displayMode === 'table')
  /** The legend of a built-in panel has the present values, which a series that has ended lacks. */
  const showsPresent = $derived(
    panel.trefoilValue !== undefined && panel.trefoilValue !== 'extremes' && legend.calcs?.join() === 'lastNotNull',
  )
  /** Series of the legend with their calculated values, in the order that the panel names. */
  const rows = $derived.by(() => {
    const named = shown
      .filter(({ column }) => !column.settings.custom?.hideFrom?.legend)
      .map((one) => ({ one, values: (legend.calcs ?? []).map((name) => legendValue(one.column, name)) }))
    const sorted = named[0]?.values.findIndex(({ title }) => title === legend.sortBy) ?? -1
    if (sorted < 0) return named
    const sign = legend.sortDesc ? -1 : 1
    const size = (row: (typeof named)[number]) => Number(row.values[sorted]?.value ?? -Infinity)
    return named.toSorted((a, b) => sign * (size(a) - size(b)))
  })

  let isLegendOpen = $state(false)
  let cutCount = $state(0)

  /** Counts the entries below the lower edge of a legend, because many browsers show no scroll bar. */
  function countCut(box: HTMLElement): () => void {
    void rows
    const observer = new ResizeObserver(() => {
      const edge = box.getBoundingClientRect().bottom - box.scrollTop
      const cut = [...box.querySelectorAll('tbody tr')].filter((row) => row.getBoundingClientRect().bottom > edge + 4)
      // A change of the layout within an observer's callback would be reported as an error.
      requestAnimationFrame(() => (cutCount = cut.length))
    })
    observer.observe(box)
    return () => observer.disconnect()
  }
</script>

<div class={['view', { full: isFull, side: legend.placement === 'right' }]}>
  <div class="plot">
    <Chart
      label="{panel.title} over time"
      times={drawnTimes.map((ms) => ms / 1000)}
      {series}
      {range}
      {events}
      stacked={stacking === 'normal' || stacking === 'percent'}
      format={stacking === 'percent' ? formatOf('percent', undefined) : format}
      min={settings.min ?? undefined}
      max={stacking === 'percent' ? 100 : (settings.max ?? undefined)}
      softMin={settings.custom?.axisSoftMin}
      softMax={settings.custom?.axisSoftMax}
      binary={stacking !== 'percent' && isBinaryUnit(settings.unit)}
      log={settings.custom?.scaleDistribution?.type === 'log'}
      {thresholds}
      {marks}
      onpick={(at, ms) => visible[at] && pick?.(visible[at].column, ms)}
      onmark={(mark) => open(href('traces', { id: mark.id }))}
    />
  </div>
  {#if all.length > shown.length}<p class="dim">The largest {shown.length} of {all.length} series</p>{/if}
  {#if legend.showLegend !== false && legend.displayMode !== 'hidden' && rows.length > 0}
    <div class={['legend', { table: isTable, open: isLegendOpen }]} {@attach countCut}>
      <table>
        {#if isTable && rows[0]?.values.length}
          <thead>
            <tr>
              <th><span class="hidden">Series</span></th>{#each rows[0].values as { title }, index (index)}<th>
                  {title}
                </th>{/each}
            </tr>
          </thead>
        {/if}
        <tbody>
          {#each rows as { one, values } (one)}
            <tr class={{ off: !visible.includes(one) }}>
              <td>
                <button
                  class="name row-title"
                  title="{one.name}&#10;Click to show only this series, Shift-click to add or hide it"
                  aria-pressed={visible.includes(one)}
                  onclick={(event) => choose(event, one)}
                >
                  <i class="dot" style:background={one.colour}></i><span class="cut">{one.name || 'value'}</span>
                </button>
              </td>
              {#each values as { title, text }, index (index)}<td>
                  {#if showsPresent}{Number(one.times.at(-1)) < range.endMs ? '–' : text}{:else}{isTable
                      ? ''
                      : `${title}: `}{text || '–'}{/if}
                </td>{/each}
            </tr>
          {/each}
        </tbody>
      </table>
    </div>
    {#if (cutCount > 0 || isLegendOpen) && legend.placement !== 'right' && !isFull}
      <button class="rest row-title" aria-expanded={isLegendOpen} onclick={() => (isLegendOpen = !isLegendOpen)}>
        {isLegendOpen ? 'Shorten the legend' : `Show ${cutCount} more`}
      </button>
    {/if}
  {/if}
</div>

<style>
  .view {
    display: flex;
    flex-direction: column;
    height: 100%;
  }
  .side {
    flex-direction: row;
  }
  .plot {
    flex: 1;
    min-height: 0;
    min-width: 0;
  }
  p {
    padding: 0 var(--space-3);
    font-size: var(--size-xs);
  }
  .legend {
    position: relative;
    max-height: 40px;
    overflow: auto;
    margin-bottom: var(--space-2);
    padding: 0 var(--space-3);
    font-size: var(--size-s);
  }
  .legend.table,
  .side .legend {
    max-height: 40%;
  }
  .view .legend.open {
    max-height: 60%;
  }
  .rest {
    align-self: start;
    margin: calc(-1 * var(--space-2)) var(--space-3) 0;
    min-height: 24px;
    font-size: var(--size-s);
  }
  .side .legend {
    flex: 0 1 auto;
    max-width: 45%;
    max-height: none;
  }
  .side .legend.table {
    max-width: 60%;
  }
  /* A plain legend flows like text; a table has columns. */
  .legend:not(.table) :is(table, tbody) {
    display: flex;
    flex-wrap: wrap;
    gap: 0 var(--space-3);
  }
  .legend:not(.table) tr {
    display: flex;
    gap: 6px;
    max-width: 100%;
  }
  .side .legend:not(.table) tbody {
    flex-direction: column;
  }
  .table table {
    width: 100%;
    border-collapse: collapse;
  }
  td,
  th {
    padding: 0 0 0 10px;
    text-align: right;
    font-weight: 400;
    white-space: nowrap;
    color: var(--dim);
    font-variant-numeric: tabular-nums;
  }
  .legend:not(.table) td {
    padding: 0;
  }
  th {
    position: sticky;
    top: 0;
    background: var(--card);
  }
  .name {
    display: flex;
    align-items: center;
    gap: 6px;
    min-width: 0;
    max-width: 100%;
    font-weight: 400;
  }
  .name:focus-visible {
    outline-offset: -2px;
  }
  td:first-child {
    min-width: 0;
    padding: 0;
  }
  .off .name {
    color: var(--dim);
  }
  .off i {
    opacity: 0.2;
  }
  .full .legend {
    padding: var(--space-1) var(--space-4);
    line-height: 24px;
  }
  .full tbody tr {
    border-top: 1px solid var(--line);
  }
  .full td:not(:first-child) {
    width: 12%;
  }
  /* The names of a table are shortened before its values overflow. */
  .table .name {
    display: grid;
    grid-template-columns: 8px minmax(48px, max-content);
    max-width: 420px;
  }
  .side .name {
    max-width: 180px;
  }
</style>
