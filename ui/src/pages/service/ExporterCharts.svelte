<!-- The dashboard of a database's integration, for the servers that have the database's name. -->
<script lang="ts">
  import { readDocument } from '../../api/documents'
  import { fetchValues } from '../../api/prometheus'
  import { query as ask } from '../../api/query.svelte'
  import type { Labels } from '../../api/series'
  import ErrorBox from '../../components/ErrorBox.svelte'
  import Placeholder from '../../components/Placeholder.svelte'
  import { href } from '../../state/route.svelte'
  import type { TimeRange } from '../../state/time'
  import DashboardGrid from '../dashboards/DashboardGrid.svelte'
  import { dashboardOf, sectionsOf } from '../dashboards/model'
  import { loadVariables } from '../dashboards/variableValues'
  import type { Product } from './products'
  import { lengthS } from './requests'

  interface Props {
    exporter: NonNullable<Product['exporter']>
    /** The names of the database. */
    names: string[]
    range: TimeRange
  }
  let { exporter, names, range }: Props = $props()

  const [integration, metric, program] = $derived(exporter)
  const name = $derived(`integration-${integration}`)

  /** Whether a label names the database, alone or as in `orders-db:9187`, `shop/orders-db` and `orders-db-0`. */
  const isOwn = (labels: Labels) =>
    ['job', 'instance', 'service', 'service_name', 'app', 'pod', 'server'].some((label) => {
      const value = (labels[label] ?? '').replace(/^.*\/|:\d+$/g, '')
      return [value, value.split('.')[0], value.replace(/-(\d+|exporter|metrics)$/, '')].some((one) =>
        names.includes(one ?? ''),
      )
    })

  async function load(range: TimeRange, signal: AbortSignal) {
    const servers = await fetchValues(`last_over_time(${metric}[${lengthS(range)}s])`, range.endMs, { signal })
    if (servers.length === 0) return null
    const instancesOf = (all: typeof servers) => [...new Set(all.map(({ labels }) => labels.instance ?? ''))]
    const own = instancesOf(servers.filter(({ labels }) => isOwn(labels)))
    const dashboard = dashboardOf((await readDocument<object>('dashboard', name, signal)).content)
    const values = await loadVariables(dashboard, (variable) => (variable === 'instance' ? own : []), range, signal)
    return { dashboard, values, range, own, all: instancesOf(servers) }
  }
  const charts = ask((signal) => load(range, signal))
  const ignore = () => {}
</script>

<section class="vstack" aria-label="Metrics of {program}">
  <div class="row">
    <h2 class="gap">Metrics of {program}</h2>
    {#if charts.data}
      <a class="button small" href={href('dashboards', { dashboard: name, 'var-instance': charts.data.own })}>
        Dashboard and alerts
      </a>
    {/if}
  </div>
  {#if charts.error}
    <ErrorBox error={charts.error} retry={() => charts.again()} />
  {:else if charts.data}
    {const { dashboard, values, range, own, all } = $derived(charts.data)}
    {#if own.length === 0}
      <p class="dim">
        No job or instance of the exporter is named {names[0]}, so these charts show
        {all.length > 1 ? `all ${all.length} instances` : `its only instance, ${all[0]}`}.
      </p>
    {/if}
    {#each sectionsOf(dashboard) as section (section.key)}
      <DashboardGrid
        {dashboard}
        {section}
        sectionKey={section.key}
        {values}
        {range}
        dashboards={[]}
        events={[]}
        move={ignore}
        change={ignore}
      />
    {/each}
  {:else if charts.loading}<div class="card"><Placeholder shape="chart" /></div>
  {:else}
    <p class="card padded dim">No {program} was scraped in this range.</p>
  {/if}
</section>

<style>
  section {
    grid-template-columns: minmax(0, 1fr);
  }
</style>
