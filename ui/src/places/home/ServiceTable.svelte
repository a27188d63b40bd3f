<!-- Services with their requests, failures, durations and lines, those in trouble first. -->
<script lang="ts">
  import { deployments } from '../../api/deployments.svelte'
  import Spark from '../../components/Spark.svelte'
  import { quoted } from '../../language/tokens'
  import { href, route } from '../../state/route.svelte'
  import { percentText, secondsText, threeDigits } from '../../state/units'
  import { errorLinesQuery, type Cause } from './cause'
  import { requestRate } from './headline'
  import type { ServiceHealth } from './services'
  import type { Problem, ProblemKind } from './problem'

  interface Props {
    services: ServiceHealth[]
    problems: Map<string, Problem[]>
    causes: Cause[]
    /** Part of the names that are shown. */
    wanted: string
  }
  let { services, problems, causes, wanted }: Props = $props()

  const shown = $derived.by(() => {
    const all = services.filter((one) => one.name.toLowerCase().includes(wanted.toLowerCase()))
    const order = [...new Set([...causes.map((cause) => cause.service), ...problems.keys()])]
    const rank = (one: ServiceHealth) => (order.includes(one.name) ? order.indexOf(one.name) : order.length)
    const share = (one: ServiceHealth) => Math.max(one.failedShare, one.errorShare)
    return all.toSorted((a, b) => rank(a) - rank(b) || share(b) - share(a))
  })
  const hasRequests = $derived(services.some((one) => one.requestRate !== undefined))
  const hasLines = $derived(services.some((one) => one.lineRate !== undefined))

  const logsUrl = (one: ServiceHealth, errors = false) =>
    href('logs', { q: errors ? errorLinesQuery(one.name) : `{service_name=${quoted(one.name)}}` })
  const requestsUrl = (one: ServiceHealth, condition = '') =>
    one.hasSpans
      ? href('traces', { q: `{ resource.service.name = ${JSON.stringify(one.name)}${condition} }` })
      : href('metrics', { q: requestRate(one.counters?.all) })

  $effect(() => deployments.load(route.range))
  const marksOf = (one: ServiceHealth) => {
    const { startMs, endMs } = route.range
    const own = deployments.in(route.range).filter(({ service }) => service === one.name)
    return own.map(({ timeMs }) => (timeMs - startMs) / (endMs - startMs))
  }
  const has = (one: ServiceHealth, kind: ProblemKind) => problems.get(one.name)?.some((it) => it.kind === kind) ?? false
</script>

<table class="data">
  <thead>
    <tr>
      <th>Service</th>
      {#if hasRequests}
        <th class="number">Requests</th>
        <th class="number">Failed</th>
        <th class="spark"><span class="hidden">Trend</span></th>
        <th class="number">95 % under</th>
        <th class="spark"><span class="hidden">Trend</span></th>
      {/if}
      {#if hasLines}
        <th class="number lines">Lines</th>
        <th class="number lines">Errors in lines</th>
        <th class="spark"><span class="hidden">Trend</span></th>
      {/if}
    </tr>
  </thead>
  <tbody>
    {#each shown as one (one.name)}
      <tr>
        <td class="name">
          <i class:bad={problems.has(one.name)}></i><a href={logsUrl(one)}>{one.name}</a>
        </td>
        {#if hasRequests}
          <td class="number">
            {#if one.requestRate !== undefined}<a href={requestsUrl(one)}>{threeDigits(one.requestRate)}/s</a>{/if}
          </td>
          <td class="number" class:bad={has(one, 'failures')}>
            {#if one.requestRate !== undefined}<a href={requestsUrl(one, ' && status = error')}>
                {percentText(one.failedShare)}
              </a>{/if}
          </td>
          <td class="spark">
            {#if one.failures.length > 0}<Spark
                values={one.failures}
                colour="var(--bar-error)"
                label="Failed requests over time"
                marks={marksOf(one)}
              />{/if}
          </td>
          <td class="number" class:bad={has(one, 'slow')}>
            {#if one.p95S !== undefined}<a href={requestsUrl(one, ` && duration > ${(one.p95S * 0.8).toFixed(3)}s`)}>
                {secondsText(one.p95S)}
              </a>{/if}
          </td>
          <td class="spark">
            {#if one.durations.length > 0}<Spark
                values={one.durations}
                label="95 % of durations over time"
                marks={marksOf(one)}
              />{/if}
          </td>
        {/if}{#if hasLines}
          <td class="number lines">
            {#if one.lineRate !== undefined}<a href={logsUrl(one)}>{threeDigits(one.lineRate)}/s</a>{/if}
          </td>
          <td class="number lines" class:bad={has(one, 'errors')}>
            {#if one.lineRate !== undefined}<a href={logsUrl(one, true)}>{percentText(one.errorShare)}</a>{/if}
          </td>
          <td class="spark">
            {#if one.lineRate !== undefined}<Spark
                values={one.errorLines}
                colour="var(--bar-error)"
                label="Errors in lines over time"
                marks={marksOf(one)}
              />{/if}
          </td>
        {/if}
      </tr>
    {:else}
      <tr>
        <td colspan="9" class="dim">
          {wanted ? 'No service is called so.' : 'No service sent anything in this range. Choose an earlier one above.'}
        </td>
      </tr>
    {/each}
  </tbody>
</table>

<style>
  table {
    background: var(--card);
    border: 1px solid var(--line);
    border-radius: var(--round);
  }
  td {
    height: 34px;
    white-space: nowrap;
  }
  td a {
    color: inherit;
  }
  .name a {
    font-weight: 600;
  }
  .name i {
    display: inline-block;
    width: 8px;
    height: 8px;
    margin-right: 8px;
    border: 1.5px solid var(--edge);
    border-radius: 50%;
  }
  .name i.bad {
    border-color: var(--bar-error);
    background: var(--bar-error);
  }
  .bad {
    color: var(--error);
    font-weight: 600;
  }
  .spark {
    width: 104px;
    padding-left: 0;
  }
  @media (max-width: 900px) {
    .spark {
      display: none;
    }
  }
  @media (max-width: 720px) {
    .lines {
      display: none;
    }
  }
</style>
