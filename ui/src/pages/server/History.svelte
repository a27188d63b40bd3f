<!-- The built-in dashboard of Trefoil itself. It needs no scrape job, because each node keeps its figures for a day. -->
<script lang="ts">
  import { fetchHistory } from '../../api/administration'
  import { query as ask } from '../../api/query.svelte'
  import Chart from '../../components/Chart.svelte'
  import { isDashed, seriesColour } from '../../components/chartOptions'
  import { route } from '../../state/route.svelte'
  import type { TimeRange } from '../../state/time'
  import { FIGURES, minutesOf, valuesOf, type Figure } from './historyCharts'

  const ASKED_EVERY_MS = 60_000
  const RANGE_MIN_S = 900

  const history = ask((signal) => (void route.nowMs, fetchHistory(signal)))
  const nodes = $derived(history.data?.nodes ?? [])
  const times = $derived(minutesOf(nodes))
  const whole = $derived.by(() => {
    const last = times.at(-1) ?? 0
    return { startMs: Math.min(times[0] ?? 0, last - RANGE_MIN_S) * 1000, endMs: last * 1000 }
  })
  let selected = $state.raw<TimeRange>()

  const seriesOf = (figure: Figure) =>
    nodes.map((one, at) => ({
      name: one.node,
      colour: seriesColour(at),
      dashed: isDashed(at),
      values: valuesOf(one, figure, times),
    }))

  $effect(() => {
    const timer = setInterval(() => history.again(), ASKED_EVERY_MS)
    return () => clearInterval(timer)
  })
</script>

<p class="dim">
  Each node measures itself once a minute, and keeps the figures in memory for a day or until it restarts.
  {#if history.data?.unanswered.length}These nodes do not answer: {history.data.unanswered.join(', ')}.{/if}
</p>
{#if history.error}<p role="alert">{history.error.message}</p>{/if}
<p class="row legend">
  {#each nodes as { node }, at (at)}<span><i style:background="var({seriesColour(at)})"></i>{node}</span>{/each}
</p>
{#if times.length > 0}
  <div class="charts">
    {#each FIGURES as figure (figure.title)}
      <section class="card">
        <h2>{figure.title}</h2>
        <div>
          <Chart
            label="{figure.title} over time"
            range={selected ?? whole}
            {times}
            series={seriesOf(figure)}
            format={figure.format}
            softMin={0}
            onselect={(range) => (selected = range)}
            onzoomout={() => (selected = undefined)}
          />
        </div>
      </section>
    {/each}
  </div>
{/if}

<style>
  .legend {
    flex-wrap: wrap;
    margin: 8px 0;
  }
  i {
    display: inline-block;
    width: 12px;
    height: 3px;
    margin-right: 5px;
    vertical-align: middle;
  }
  .charts {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(min(340px, 100%), 1fr));
    gap: 10px;
  }
  section {
    padding: 8px 12px;
  }
  section div {
    height: 160px;
  }
</style>
