<!-- The routes of a service. A name selects its route for the charts, and a figure opens its traces or lines. -->
<script lang="ts">
  import { query as ask, type Query } from '../../api/query.svelte'
  import DataSection from '../../components/DataSection.svelte'
  import ErrorBox from '../../components/ErrorBox.svelte'
  import { orDash, perSecondText } from '../../components/figures'
  import { requestsUrl } from '../../components/serviceLinks'
  import { href, hrefHere, route } from '../../state/route.svelte'
  import { percentText, secondsText } from '../../state/units'
  import { FAILED, routeLines } from './accessLog'
  import { fetchRouteLatencies, hasLatency, QUANTILES, type Requests } from './requests'

  let { requests }: { requests: Query<Requests> } = $props()

  /** A choice among the requests of a route, in TraceQL and in LogQL. */
  interface Condition {
    spans: string
    lines: string
  }

  const SHOWN_MAX = 50
  const ALL: Condition = { spans: '', lines: '' }
  const FAILURES: Condition = { spans: 'status = error', lines: FAILED }

  const { routes = [], family, accessLog, hasSpans, scope } = $derived<Partial<Requests>>(requests.data ?? {})
  const quantiles = $derived(requests.data && hasLatency(requests.data) ? QUANTILES : [])
  const latencies = ask((signal) =>
    requests.data && hasLatency(requests.data) ? fetchRouteLatencies(requests.data, signal) : undefined,
  )
  const timedShare = $derived(accessLog?.timedShare ?? 1)
  const isPartlyTimed = $derived(timedShare > 0 && percentText(timedShare) !== percentText(1))
  const source = $derived(accessLog ? 'the access log' : 'spans')
  // Scanners can try more paths than the table of an access log has rows, so their number is unknown.
  const ofAll = $derived(accessLog ? '' : ` of ${routes.length}`)
  const note = $derived(
    [
      family ? `From the metric ${family.counter}.` : `From ${source}.`,
      family && hasSpans && 'The metric does not count spans that arrived late.',
      family &&
        hasSpans &&
        routes.some(({ name }) => !name) &&
        'Span metrics count requests without their route while they are at their limit, so other routes may lack requests and failures.',
      'The figures cover the whole range.',
      family && 'Percentiles are estimated from histograms.',
      isPartlyTimed && `Percentiles cover the ${percentText(timedShare)} of the requests whose lines have a duration.`,
      routes.length > SHOWN_MAX && `The busiest ${SHOWN_MAX}${ofAll} routes are shown.`,
    ]
      .filter(Boolean)
      .join(' '),
  )

  /** The requests that take nearly `seconds` or longer. */
  function slowerThan(seconds: number): Condition {
    const least = 0.8 * seconds
    return { spans: `duration > ${least.toFixed(4)}s`, lines: `duration_s >= ${least.toFixed(6)}` }
  }
</script>

{#snippet figure(text: string, name: string, condition: Condition)}
  {#if accessLog}
    <a href={href('logs', { q: routeLines(accessLog, name, condition.lines) })}>{text}</a>
  {:else if hasSpans && scope}
    <a href={requestsUrl(scope.service, `name = ${JSON.stringify(name)}`, condition.spans)}>{text}</a>
  {:else}{text}{/if}
{/snippet}

<DataSection
  title="Routes"
  query={requests}
  empty={routes.length === 0 && 'No server spans, request metrics or access log in this range.'}
  note={routes.length > 0 && note}
>
  <table class="data">
    <thead>
      <tr>
        <th>Route</th>
        <th class="number">Requests</th>
        <th class="number">Failed</th>
        {#each quantiles as p (p)}<th class={['number', { optional: p !== 0.95 }]}>p{p * 100}</th>{/each}
      </tr>
    </thead>
    <tbody>
      {#each routes.slice(0, SHOWN_MAX) as { name, perSecond, failedShare }, row (row)}
        <tr aria-current={name && name === route.get('route') ? 'true' : undefined}>
          <td class="long cut" title={name}>
            {#if name}<a href={hrefHere({ route: name })}><b>{name}</b></a>{:else}Without a route{/if}
          </td>
          <td class="number">{@render figure(perSecondText(perSecond), name, ALL)}</td>
          <td class="number">{@render figure(percentText(failedShare), name, FAILURES)}</td>
          {#each quantiles as p, at (p)}
            {const seconds = $derived(latencies.data?.get(name)?.[at])}
            <td class={['number', { optional: at !== 1 }]}>
              {#if seconds !== undefined}
                {@render figure(orDash(seconds, secondsText), name, slowerThan(seconds || 0))}
              {:else}{latencies.loading && !latencies.data ? '…' : '–'}{/if}
            </td>
          {/each}
        </tr>
      {/each}
    </tbody>
  </table>
</DataSection>
{#if latencies.error}<ErrorBox error={latencies.error} retry={() => latencies.again()} />{/if}

<style>
  .number {
    min-width: min(90px, 14vw);
  }
</style>
