<!-- Answer of a TraceQL metrics query. -->
<script lang="ts">
  import { fetchRatioFrame } from '../../api/ratioSeries'
  import { ParsedQuery } from '../../api/parsedQuery'
  import { query as ask } from '../../api/query.svelte'
  import { seriesNames } from '../../api/series'
  import AddToDashboard from '../../components/AddToDashboard.svelte'
  import AlertWhen from '../../components/AlertWhen.svelte'
  import ErrorBox from '../../components/ErrorBox.svelte'
  import SeriesView from '../../components/SeriesView.svelte'
  import Waiting from '../../components/Waiting.svelte'
  import { countsEvents, describeQuery } from '../../language/builder/describe'
  import { gridOf } from '../../state/grid'
  import { route } from '../../state/route.svelte'
  import { niceStep } from '../../state/time'
  import { unitFormat } from '../../state/units'

  let { query, explain }: { query: string; explain: () => void } = $props()

  const POINTS = 240

  const grid = $derived(gridOf(route.range, niceStep(route.range, POINTS), route.zone))
  const answer = ask((signal) => fetchRatioFrame('traceql', query, grid, { signal, urgent: true }))
  const parsed = new ParsedQuery(() => query, 'traceql')
  const { title, unit } = $derived(describeQuery(parsed.last))
  const series = $derived.by(() => {
    const all = answer.data?.series ?? []
    const names = seriesNames(all.map((one) => one.labels))
    return all.map((one, at) => ({ ...one, name: all.length > 1 ? (names[at] ?? '') : title }))
  })
</script>

<section>
  <div class="row wrap">
    <h2>{title}</h2>
    <button class="button small quiet" onclick={explain}>Explain</button>
    <AddToDashboard queries={[query]} language="traceql" />
    <AlertWhen {query} language="traceql" />
  </div>
  <Waiting query={answer} />
  {#if answer.error}<ErrorBox error={answer.error} retry={() => answer.again()} />
  {:else if answer.data && series.length > 0}
    <SeriesView
      label="Values over time"
      times={answer.data.times}
      {series}
      format={unitFormat(unit)}
      isCount={countsEvents(parsed.last)}
    />
  {:else if answer.data}<p class="dim" role="status">No spans in this range.</p>{/if}
</section>

<style>
  section {
    display: flex;
    flex-direction: column;
    min-width: 0;
    min-height: 0;
  }
  .row,
  p {
    padding: 0 12px 4px;
  }
</style>
