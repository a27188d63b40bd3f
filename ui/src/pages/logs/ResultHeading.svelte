<!-- The title of a chart or table of log lines, and what can be made of it. -->
<script lang="ts">
  import type { Snippet } from 'svelte'
  import { ParsedQuery } from '../../api/parsedQuery'
  import AddToDashboard from '../../components/AddToDashboard.svelte'
  import AlertWhen from '../../components/AlertWhen.svelte'
  import PinButton from '../../components/PinButton.svelte'
  import { isTableQuery } from '../../language/resultKind'
  import { withFixedWindow } from '../../language/windows'
  import { describeQuery } from '../../language/builder/describe'

  let { query, children }: { query: string; children?: Snippet } = $props()

  const parsed = new ParsedQuery(() => query, 'logql')
  // A rule that is made from a table counts its lines, so it must not be offered for other columns.
  const isAlertable = $derived(!isTableQuery(query) || /\|\s*stats\s+count\(\)/.test(query))
</script>

<div class="row wrap">
  <h2>{describeQuery(parsed.last).title}</h2>
  <AddToDashboard queries={[query]} language="logql" />
  {#if isAlertable}<AlertWhen {query} language="logql" />{/if}
  <PinButton selection={{ logs: [withFixedWindow(query)] }} />
  {@render children?.()}
</div>

<style>
  div {
    padding: 0 12px 4px;
  }
</style>
