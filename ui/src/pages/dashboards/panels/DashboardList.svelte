<!-- Links to the other dashboards. -->
<script lang="ts">
  import { query as ask } from '../../../api/query.svelte'
  import { listDocuments } from '../../../api/documents'
  import { href } from '../../../state/route.svelte'
  import type { Panel } from '../model'

  let { panel }: { panel: Panel } = $props()

  const wanted = $derived(String(panel.options?.query ?? '').toLowerCase())
  const dashboards = ask((signal) => listDocuments('dashboard', signal))
</script>

<ul>
  {#each (dashboards.data ?? []).filter((dashboard) => dashboard.title
      .toLowerCase()
      .includes(wanted)) as dashboard (dashboard.name)}
    <li><a href={href('dashboards', { dashboard: dashboard.name })}>{dashboard.title}</a></li>
  {:else}<li class="dim">{dashboards.error?.message ?? (dashboards.data ? 'No dashboards.' : '')}</li>{/each}
</ul>

<style>
  ul {
    height: 100%;
    overflow: auto;
    padding: 4px 12px;
  }
  li {
    padding: 3px 0;
  }
</style>
