<!-- The statements, errors and exporter's charts of a database, a cache or a queue. -->
<script lang="ts">
  import type { ErrorGroup } from '../../api/errors'
  import { server } from '../../api/info.svelte'
  import ErrorGroupTable from '../../components/ErrorGroupTable.svelte'
  import { loadPart } from '../../state/parts'
  import type { Database } from './database'
  import { fetchLoggedStatements, fetchStatements } from './statements'
  import StatementTable from './StatementTable.svelte'

  let { database }: { database: Database } = $props()

  const { product, peer, calls, requests, hasLogs } = $derived(database)
  const scope = $derived(requests.scope)
  const hasStatements = $derived(calls.some(({ kind }) => kind === 'database'))
  const hasExporter = $derived(Boolean(product?.exporter && server.start?.newestNs.metrics && server.has('documents')))

  // Errors name only the product. A service that calls it may send no spans, so only a name of its own narrows them to callers.
  const isOfClient = ({ system, service }: ErrorGroup) =>
    system === product?.system &&
    service !== scope.service &&
    (calls.length === 0 || Boolean(product?.names.includes(peer)) || calls.some(({ from }) => from === service))
</script>

{#if hasStatements}
  <StatementTable
    title="Slow statements"
    empty="No database spans were found."
    load={(signal) => fetchStatements(requests, signal)}
    namesServices
  />
{/if}
{#if hasLogs && product?.slowLog}
  <StatementTable
    title="Slow statements in its log"
    empty="None were logged in this range. {product.title} logs them if {product.slowLog} is set."
    load={(signal) => fetchLoggedStatements(scope.service, scope.range, signal)}
  />
{/if}
{#if hasLogs}<ErrorGroupTable title="Errors in its log" {scope} />{/if}
{#if product}
  <ErrorGroupTable title="Errors of {product.title} clients" scope={{ ...scope, service: '' }} keeps={isOfClient} />
{/if}
{#if hasExporter}
  {#await loadPart(() => import('./ExporterCharts.svelte')) then part}
    {#if part && product?.exporter}
      <part.default exporter={product.exporter} names={database.names} range={scope.range} />
    {/if}
  {/await}
{/if}
