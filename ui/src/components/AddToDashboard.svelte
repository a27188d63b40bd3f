<!-- Puts the present queries as a panel on a dashboard. -->
<script lang="ts">
  import { asApiError } from '../api/client'
  import { listDocuments, readDocument, writeDocument, type DocumentEntry } from '../api/documents'
  import { canEditIn, foldersForPermissions } from '../pages/dashboards/folders'
  import { notice } from '../state/notice.svelte'
  import { href } from '../state/route.svelte'
  import Menu from './Menu.svelte'

  interface Props {
    /** Kind of the data source, as in Grafana. */
    source: 'prometheus' | 'loki' | 'tempo'
    queries: string[]
    unit?: string | undefined
    /** Kind of the panel, as in Grafana. */
    type?: string
  }
  let { source, queries, unit, type = 'timeseries' }: Props = $props()

  let dashboards = $state.raw<DocumentEntry[] | undefined>()
  let added = $state('')

  function load(): void {
    Promise.all([listDocuments('board'), foldersForPermissions()]).then(
      ([found, folders]) =>
        (dashboards = found.filter((dashboard) => !dashboard.readOnly && canEditIn(dashboard.folder, folders))),
      (error: unknown) => notice.show(asApiError(error).message),
    )
  }

  async function add(name: string): Promise<void> {
    try {
      const [{ dashboardOf }, { addPanel, newPanel }, { content, version }] = await Promise.all([
        import('../pages/dashboards/model'),
        import('../pages/dashboards/edits'),
        readDocument('board', name),
      ])
      const dashboard = dashboardOf(content)
      const datasource = { type: source }
      const panel = {
        ...newPanel(dashboard),
        type,
        title: queries[0]?.slice(0, 80) ?? '',
        datasource,
        targets: queries.map((expr, at) => ({ refId: String.fromCharCode(65 + at), expr, datasource })),
        fieldConfig: { defaults: unit ? { unit } : {}, overrides: [] },
      }
      await writeDocument('board', name, addPanel(dashboard, panel), version)
      added = name
    } catch (error) {
      notice.show(asApiError(error).message)
    }
  }
</script>

<Menu label="" quiet small>
  {#snippet button()}Add to dashboard{/snippet}
  <div {@attach load}>
    {#each dashboards ?? [] as dashboard (dashboard.name)}
      {#if added === dashboard.name}
        <a class="button" href={href('dashboards', { dashboard: dashboard.name })}>Added. Open the dashboard</a>
      {:else}
        <button class="button quiet" onclick={() => add(dashboard.name)}>{dashboard.title}</button>
      {/if}
    {:else}
      <a class="button quiet" href={href('dashboards')}>
        {dashboards ? 'There are no dashboards yet. Create one' : '…'}
      </a>
    {/each}
  </div>
</Menu>

<style>
  div {
    display: grid;
    min-width: 200px;
  }
</style>
