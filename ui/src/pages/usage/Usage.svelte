<!-- The page Usage: what is stored, the rules that reduce it, and the pins that keep it. -->
<script lang="ts">
  import { session } from '../../api/session.svelte'
  import { go, href, route } from '../../state/route.svelte'
  import IngestRules from './IngestRules.svelte'
  import Pins from './Pins.svelte'
  import UsageReport from './UsageReport.svelte'

  const VIEWS = [
    { name: '', title: 'Usage', View: UsageReport },
    ...(session.readsAllData ? [{ name: 'rules', title: 'Ingest rules', View: IngestRules }] : []),
    { name: 'pins', title: 'Pins', View: Pins },
  ]
  const Shown = $derived(VIEWS.find(({ name }) => name === route.get('view'))?.View ?? UsageReport)
</script>

<div class="cost vstack">
  <div class="page-tabs" role="group" aria-label="Sections">
    {#each VIEWS as { name, title, View } (name)}
      <button aria-pressed={View === Shown} onclick={() => go({ view: name })}>{title}</button>
    {/each}
    <a href={href('server', { view: 'space' })}>Cardinality →</a>
  </div>
  <Shown />
</div>

<style>
  a {
    flex: none;
    margin-left: auto;
    padding: 10px 0 8px 8px;
  }
  .cost {
    position: relative;
    grid-template-columns: minmax(0, 1fr);
    grid-auto-rows: max-content;
    gap: 8px;
    height: 100%;
    overflow: auto;
    padding: 0 12px 24px;
    overflow-wrap: anywhere;
  }
</style>
