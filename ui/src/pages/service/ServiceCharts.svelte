<!-- Rate, errors and latency of a service or of one of its routes, and its log lines. -->
<script lang="ts">
  import { fetchLogSeries, levelOf } from '../../api/loki'
  import { query as ask } from '../../api/query.svelte'
  import Chart from '../../components/Chart.svelte'
  import type { ChartSeries } from '../../components/chartOptions'
  import ErrorBox from '../../components/ErrorBox.svelte'
  import { orDash, perSecondText } from '../../components/figures'
  import GuideLink from '../../components/GuideLink.svelte'
  import KeyFigure from '../../components/KeyFigure.svelte'
  import Placeholder from '../../components/Placeholder.svelte'
  import { seriesColourMap } from '../../components/seriesColours'
  import { logsQuery } from '../../components/serviceLinks'
  import { niceStep } from '../../state/time'
  import { percentText, secondsText } from '../../state/units'
  import { DURATIONS_GUIDE } from './accessLog'
  import { fetchLatencySeries, fetchRateSeries, hasLatency, QUANTILES, type Requests } from './requests'

  let { requests, routeName }: { requests: Requests; routeName: string } = $props()

  const { service, range } = $derived(requests.scope)
  const series = ask((signal) =>
    requests.routes.length > 0 ? fetchRateSeries(requests, routeName, signal) : undefined,
  )
  const latencies = ask((signal) =>
    hasLatency(requests) ? fetchLatencySeries(requests, routeName, signal) : undefined,
  )
  const logs = ask((signal) => {
    const stepS = niceStep(range, 60)
    const query = `sum by (detected_level) (rate(${logsQuery(service)} [${stepS}s]))`
    return fetchLogSeries(query, range, stepS * 1000, { signal })
  })
  const levels = $derived(
    (logs.data?.frame.series ?? []).map(({ labels, values }): ChartSeries => {
      const name = levelOf(labels.detected_level)
      return { name, colour: `var(--bar-${name})`, values, kind: 'bars' }
    }),
  )

  const colourOf = seriesColourMap(QUANTILES.map((p) => `p${p * 100}`))
  const sumOf = (values: (number | null)[]) => values.reduce((sum: number, value) => sum + (value ?? 0), 0)
</script>

{#snippet panel(title: string, mean: string, times: number[], all: ChartSeries[], format: (value: number) => string)}
  <figure class="card">
    <figcaption class="row">
      <KeyFigure label={title} value={mean} />
      <p class="caption gap">
        {#each all.length > 1 ? all : [] as { name, colour }, at (at)}
          <span><i class="dot" style:background={colour}></i> {name}</span>
        {/each}
      </p>
    </figcaption>
    <Chart label={title} {service} {range} {times} series={all} {format} min={0} stacked={all === levels} />
  </figure>
{/snippet}

{#if series.error}<ErrorBox error={series.error} retry={() => series.again()} />{/if}
{#if latencies.error}<ErrorBox error={latencies.error} retry={() => latencies.again()} />{/if}
{#if logs.error}<ErrorBox error={logs.error} retry={() => logs.again()} />{/if}
<div class="charts">
  {#if series.data}
    {const { times, perSecond, failedShare } = $derived(series.data)}
    {const quantiles = $derived(
      QUANTILES.map((p, at) => ({
        name: `p${p * 100}`,
        colour: colourOf(`p${p * 100}`),
        values: times.map((time, step) => (perSecond[step] ? (latencies.data?.get(time)?.[at] ?? null) : null)),
      })),
    )}
    {const rate = $derived({ name: 'Requests', colour: 'var(--s1)', values: perSecond })}
    {const failed = $derived({ name: 'Failed', colour: 'var(--bar-error)', values: failedShare })}
    {const total = $derived(sumOf(perSecond))}
    {const failures = $derived(sumOf(failedShare.map((share, step) => (share ?? 0) * (perSecond[step] ?? 0))))}
    {const p95 = $derived(quantiles[1]?.values.findLast((value) => value !== null))}
    {@render panel('Requests, whole range', orDash(total / times.length, perSecondText), times, [rate], perSecondText)}
    {@render panel('Failed requests, whole range', orDash(failures / total, percentText), times, [failed], percentText)}
    {#if hasLatency(requests)}
      {@render panel('Latency, latest p95', orDash(p95, secondsText), times, quantiles, secondsText)}
    {:else}
      <div class="card advice">
        <KeyFigure label="Latency" value="–" />
        <span class="dim">
          The access log has no durations with a known unit. In nginx, add <code>$request_time</code> at the end of the
          <code>log_format</code>.
        </span>
        <GuideLink section={DURATIONS_GUIDE} text="Other servers" />
      </div>
    {/if}
  {:else if series.loading}<div class="card"><Placeholder shape="chart" /></div>{/if}
  {#if logs.data && levels.length > 0 && !routeName}
    {const { times } = $derived(logs.data.frame)}
    {const mean = $derived(sumOf(levels.flatMap(({ values }) => values)) / times.length)}
    {@render panel('Logs, whole range', orDash(mean, perSecondText), times, levels, perSecondText)}
  {/if}
</div>

<style>
  .charts {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(260px, 100%), 1fr));
    gap: var(--space-3);
  }
  figure {
    display: grid;
    grid-template: auto 140px / minmax(0, 1fr);
    padding: var(--space-3);
  }
  .advice {
    display: grid;
    place-content: start;
    justify-items: start;
    gap: var(--space-2);
    padding: var(--space-3);
  }
  p {
    display: flex;
    flex-wrap: wrap;
    align-self: start;
    justify-content: end;
    column-gap: var(--space-2);
  }
</style>
