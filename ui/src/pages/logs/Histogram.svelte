<!-- Number of lines over time by level. Errors lie at the bottom, so that their height can be read. -->
<script lang="ts">
  import type { Snippet } from 'svelte'
  import { fetchLogSeries, LEVELS, levelOf } from '../../api/loki'
  import { parseQuery } from '../../api/syntax'
  import Chart from '../../components/Chart.svelte'
  import type { ChartSeries } from '../../components/chartOptions'
  import Placeholder from '../../components/Placeholder.svelte'
  import { countQuery } from '../../language/logql'
  import { query as ask } from '../../api/query.svelte'
  import { route } from '../../state/route.svelte'
  import { niceStep, type TimeRange } from '../../state/time'
  import { shortCount } from '../../state/units'

  interface Props {
    query: string
    onselect?: ((range: TimeRange) => void) | undefined
    /** The heading. */
    children: Snippet
  }
  let { query, onselect, children }: Props = $props()

  const BARS = 90

  const counts = ask(async (signal) => {
    const { startMs, endMs } = route.range
    const nice = niceStep(route.range, BARS) * 1000
    // The server may align the windows, so the first and the last can include lines outside the range.
    const stepMs = Math.max(1, Math.round((endMs - startMs) / Math.max(1, Math.round((endMs - startMs) / nice))))
    const ends = { startMs: startMs + stepMs, endMs }
    const counted = countQuery(await parseQuery(query, 'logql'), stepMs, ['detected_level'])
    const { frame } = await fetchLogSeries(counted, ends, stepMs, { signal })
    return { frame, stepMs }
  })

  const chart = $derived.by(() => {
    const { frame, stepMs = 0 } = counts.data ?? {}
    if (!frame) return undefined
    // A value belongs to the window before its time; the bar begins at the start of the window.
    const times = frame.times.map((seconds) => seconds - stepMs / 1000)
    const series = LEVELS.flatMap((level): ChartSeries[] => {
      const own = frame.series.filter((one) => levelOf(one.labels.detected_level) === level)
      if (own.length === 0) return []
      const values = times.map((_, at) => own.reduce((sum, one) => sum + (one.values[at] ?? 0), 0))
      return [{ name: level, colour: `--bar-${level}`, values, kind: 'bars' }]
    })
    return { times, series }
  })
</script>

{#if chart?.series.length !== 0}
  <div class="row">
    {@render children()}
    <span class="gap"></span>
    <ul class="caption" aria-label="Levels in the chart">
      {#each chart?.series ?? [] as { name, colour } (name)}
        <li class="row"><i class="dot" style:background="var({colour})"></i>{name}</li>
      {/each}
    </ul>
  </div>
  <figure class={{ waiting: counts.isAwaited && counts.data }}>
    {#if chart}
      <Chart
        label="Log volume by level. Drag to zoom, double click to zoom out."
        times={chart.times}
        series={chart.series}
        stacked
        format={shortCount}
        min={0}
        {...onselect && { onselect }}
      />
    {:else if counts.loading}<Placeholder shape="chart" />{/if}
  </figure>
{/if}

<style>
  div {
    align-items: baseline;
    padding: var(--space-3) var(--space-4) 0;
    white-space: nowrap;
  }
  figure {
    flex: none;
    height: clamp(88px, 16vh, 180px);
    padding: 0 var(--space-2);
    border-bottom: 1px solid var(--line);
  }
  ul {
    display: flex;
    gap: var(--space-3);
    overflow: hidden;
  }
  li {
    gap: var(--space-1);
  }
  .waiting {
    opacity: 0.6;
  }
  @media (max-width: 720px) {
    div {
      padding: var(--space-2) var(--gutter) 0;
    }
    figure {
      height: 80px;
    }
  }
</style>
