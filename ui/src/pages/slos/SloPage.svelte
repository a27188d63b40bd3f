<!-- One SLO: its state, and its error budget and requests over time. -->
<script lang="ts">
  import { rulesOf } from '../../api/alertRules'
  import { fetchSeries } from '../../api/prometheus'
  import { query as ask } from '../../api/query.svelte'
  import { session } from '../../api/session.svelte'
  import Chart from '../../components/Chart.svelte'
  import ErrorBox from '../../components/ErrorBox.svelte'
  import { href, route } from '../../state/route.svelte'
  import { niceStep } from '../../state/time'
  import { rateText, secondsText } from '../../state/units'
  import {
    BUDGET,
    budgetText,
    burnText,
    dataWarning,
    ERRORS,
    FAST_BURN,
    REQUESTS,
    selectorOf,
    type Slo,
    type SloState,
  } from './slo'
  import SloEditor from './SloEditor.svelte'

  let { slo, now, changed }: { slo: Slo; now: SloState | undefined; changed: () => void } = $props()

  const POINTS = 240
  /** Targets differ in their decimals, so these are not rounded to three digits. */
  const shareText = (share: number) => `${Number((share * 100).toPrecision(6))} %`

  let isEdited = $state(false)
  const { name, service, group } = $derived(slo)
  const stepS = $derived(niceStep(route.range, POINTS))
  /** The rates cover five minutes. A longer step takes their mean, so that no burst falls between two points. */
  const rate = (metric: string) => {
    const selector = selectorOf(metric, slo)
    return `sum(${stepS > 300 ? `avg_over_time(${selector}[${stepS}s])` : selector})`
  }
  const target = $derived(slo.percent / 100)
  const charts = $derived([
    { title: 'Error budget left', query: `min(${selectorOf(BUDGET, slo)})`, format: shareText, limit: 0 },
    {
      title: `Bad requests, of which ${shareText(1 - target)} are allowed`,
      query: `${rate(ERRORS)} / (${rate(REQUESTS)} > 0)`,
      format: shareText,
      limit: 1 - target,
    },
    { title: 'Requests', query: rate(REQUESTS), format: rateText },
  ])
  const frames = ask((signal) =>
    Promise.all(charts.map(({ query }) => fetchSeries(query, route.range, stepS, { signal }))),
  )
  const alertKey = $derived(
    rulesOf([group]).find(({ rule }) => rule.labels?.slo === name && rule.name === (slo.firing[0] ?? FAST_BURN))?.key,
  )
</script>

<div class="vstack">
  <div class="row wrap">
    <a href={href('slos')}>← All SLOs</a>
    <h2>{name}</h2>
    <span class="gap"></span>
    <a class="button" href={href('service', { name: service })}>Service</a>
    <a class="button" href={href('alerts', { view: 'all', alert: alertKey })}>Alerting rules</a>
    {#if group.source !== 'file' && session.can('rules', group.file)}
      <button class="button primary" onclick={() => (isEdited = true)}>Edit</button>
    {/if}
  </div>
  <div>
    <p>
      {slo.percent} % of the requests to {service} must
      {slo.latency ? `take at most ${secondsText(Number(slo.latency))}` : 'succeed'}, over {slo.window}.
      {#if group.source === 'file'}<span class="dim">
          This SLO comes from the file {group.file}. Edit it there.
        </span>{/if}
    </p>
    <p>
      {#if now?.budgetLeft === undefined}<span class="dim">No requests yet.</span>
      {:else}
        Error budget:
        <strong class:level-error={now.budgetLeft < 0}>
          {budgetText(now.budgetLeft, now.ageS !== undefined)}
        </strong>{now.budgetLeft < 0 ? '' : ' left'}{now.ageS ? `, measured for ${secondsText(now.ageS)}` : ''}.
      {/if}
      <span class={burnText(slo) ? 'level-error' : 'dim'}>{burnText(slo) || 'No alert is firing.'}</span>
      <span class="level-warn">{dataWarning(slo, now)}</span>
    </p>
  </div>
  {#if frames.error}<ErrorBox error={frames.error} retry={() => frames.again()} />{/if}
  {#each charts as { title, query, format, limit }, at (at)}
    {@const frame = frames.data?.[at]}
    <section class="card">
      <h3><a href={href('metrics', { q: query })}>{title}</a></h3>
      <div>
        {#if frame?.series[0]}
          <Chart
            label="{title} over time"
            {service}
            times={frame.times}
            series={[{ name, colour: '--s1', values: frame.series[0].values }]}
            {format}
            thresholds={limit === undefined ? undefined : [{ value: limit, colour: '--error' }]}
          />
        {:else if frame}<p class="dim">Nothing was recorded in this range.</p>{/if}
      </div>
    </section>
  {/each}
</div>
{#if isEdited}
  <SloEditor
    {slo}
    close={(saved) => {
      isEdited = false
      if (saved) changed()
    }}
  />
{/if}

<style>
  section {
    padding: 8px 12px;
  }
  section div {
    height: 160px;
  }
</style>
