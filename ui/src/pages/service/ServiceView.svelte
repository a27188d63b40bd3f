<!-- Everything about one service. A database or a queue has sections of its own, and an outside host has its findings and callers. -->
<script lang="ts">
  import { displayNameOf, fetchReport, rolesOf } from '../../api/findings'
  import { server } from '../../api/info.svelte'
  import { query as ask } from '../../api/query.svelte'
  import { fetchCalls } from '../../components/calls'
  import ErrorGroupTable from '../../components/ErrorGroupTable.svelte'
  import ErrorBox from '../../components/ErrorBox.svelte'
  import FindingList from '../../components/FindingList.svelte'
  import FiringAlerts from '../../components/FiringAlerts.svelte'
  import Icon from '../../components/Icon.svelte'
  import PinButton from '../../components/PinButton.svelte'
  import Placeholder from '../../components/Placeholder.svelte'
  import ScopeFilters from '../../components/ScopeFilters.svelte'
  import { logsQuery, peerUrl, spansQuery } from '../../components/serviceLinks'
  import { go, href, route } from '../../state/route.svelte'
  import CallTable from './CallTable.svelte'
  import { fetchDatabase } from './database'
  import DatabaseSections from './DatabaseSections.svelte'
  import Operations from './Operations.svelte'
  import { callsQuery, fetchRequests } from './requests'
  import RouteTable from './RouteTable.svelte'
  import ServiceCharts from './ServiceCharts.svelte'
  import { fetchStatements } from './statements'
  import StatementTable from './StatementTable.svelte'

  let { service }: { service: string } = $props()

  let charts = $state<HTMLElement>()

  const environment = $derived(route.get('environment'))
  const namespace = $derived(route.get('namespace'))
  const scope = $derived({ range: route.range, service, environment, namespace })
  const routeName = $derived(route.get('route'))
  const hasTraces = $derived(Boolean(server.start?.newestNs.traces))

  const report = ask((signal) => fetchReport(scope, signal))
  // The filters may leave one of several services with this name.
  const own = $derived.by(() => {
    const [only, other] = report.data?.services.filter((one) => displayNameOf(one) !== one.name) ?? []
    return only && !other && (environment || namespace) ? only : { name: service }
  })
  const role = $derived(rolesOf(report.data?.findings ?? []).get(service))
  const requests = ask((signal) => fetchRequests(scope, signal))
  // Without a report, calls that are estimated have no rate.
  const calls = ask((signal) =>
    hasTraces && (report.data || report.error) ? fetchCalls(report.data ?? { scope, services: [] }, signal) : undefined,
  )
  const isPeer = $derived(
    requests.data?.routes.length === 0 &&
      calls.data?.some(({ from, to, kind }) => to === service && from !== service && kind !== 'service'),
  )

  const found = ask((signal) =>
    requests.data?.routes.length === 0 && (!hasTraces || calls.data || calls.error)
      ? fetchDatabase(requests.data.scope, calls.data ?? [], signal)
      : undefined,
  )
  const database = $derived(found.data ?? undefined)
  /** Whether it has data of its own, rather than only the spans of its callers. */
  const sendsData = $derived(database ? database.hasLogs : !isPeer)
  const charted = $derived(database?.requests ?? requests.data)
  const named = $derived(
    database && database.requests.scope.service !== service ? { name: database.requests.scope.service } : own,
  )
  /** A service that is known by its access log has no server spans, but it may trace its calls. */
  const hasOwnTraces = $derived(!requests.data?.accessLog || calls.data?.some(({ from }) => from === service))
  const tracesUrl = $derived.by(() => {
    const selector = database?.calls.length && database.requests.callSelector
    if (selector) return href('traces', { q: callsQuery(selector) })
    return isPeer ? peerUrl(service) : href('traces', { q: spansQuery(own) })
  })

  // Routes are chosen further down the page than their charts.
  $effect(() => {
    if (routeName) charts?.scrollIntoView({ block: 'nearest' })
  })
</script>

<div class="page-body">
  <header class="row wrap">
    <h2 class="headline cut">{displayNameOf(own)}</h2>
    {#if database?.product}<span class="badge">{database.product.title}</span>{/if}
    {#if role}
      <span class="badge" data-tone={role === 'cause' ? 'error' : 'warn'}>
        {role === 'cause' ? 'Probable cause of an incident' : 'Affected by an incident'}
      </span>
    {/if}
    <span class="gap"></span>
    <ScopeFilters report={report.data} />
    {#if sendsData}
      <a class="button" href={href('logs', { q: logsQuery(named) })}><Icon name="logs" size={14} />Service logs</a>
    {/if}
    {#if hasTraces && hasOwnTraces}
      <a class="button" href={tracesUrl}><Icon name="traces" size={14} />Service traces</a>
    {/if}
    {#if sendsData}<PinButton selection={{ services: [displayNameOf(named)] }} large />{/if}
  </header>
  {#if environment || namespace}
    <p class="caption">
      The filters apply to findings, errors and figures from spans. Metrics, log lines, calls and deployments are those
      of all environments and namespaces.
    </p>
  {/if}
  {#if server.has('alerts')}<FiringAlerts {service} />{/if}
  <FindingList {report} {scope} calls={calls.data}>
    {#snippet overview()}
      {#if sendsData || database?.calls.length}
        <section class="vstack" aria-label="Overview" bind:this={charts}>
          <div class={['row', { hidden: !routeName }]}>
            <h2 class="cut">{routeName ? `Route ${routeName}` : 'Overview'}</h2>
            {#if routeName}<button class="button small" onclick={() => go({ route: null })}>All routes</button>{/if}
          </div>
          {#if charted}<ServiceCharts requests={charted} {routeName} />
          {:else if requests.loading}<div class="card waiting"><Placeholder shape="chart" /></div>{/if}
        </section>
      {/if}
    {/snippet}
  </FindingList>
  {#if found.error}<ErrorBox error={found.error} retry={() => found.again()} />{/if}
  {#if database}
    {#if hasTraces}<CallTable service={database.peer} {calls} rows={database.calls} end="from" />{/if}
    <DatabaseSections {database} />
  {:else}
    {#if !isPeer}
      <RouteTable {requests} />
      <ErrorGroupTable {scope} />
    {/if}
    {#if hasTraces}
      <div class="columns">
        <CallTable {service} {calls} end="from" />
        {#if !isPeer}<CallTable {service} {calls} end="to" />{/if}
      </div>
    {/if}
    {#if requests.data?.hasSpans}
      {const known = $derived(requests.data)}
      <StatementTable
        title="Slow statements"
        empty="No database spans were found."
        load={(signal) => fetchStatements(known, signal)}
      />
    {/if}
  {/if}
  {#if sendsData}<div class="columns"><Operations scope={database?.requests.scope ?? scope} /></div>{/if}
</div>

<style>
  .page-body {
    position: relative;
    grid-auto-rows: max-content;
    gap: var(--space-3);
  }
  .vstack {
    grid-template-columns: minmax(0, 1fr);
  }
  /* Keeps the room for a row of charts, so that the findings stay in place when it arrives. */
  .waiting {
    height: 222px;
  }
  .columns {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(380px, 100%), 1fr));
    gap: inherit;
  }
</style>
