<!-- The title of a chart or table of log lines, and what can be made of it. -->
<script lang="ts">
  import type { Snippet } from 'svelte'
  import { ParsedQuery } from '../../api/parsedQuery'
  import AddToDashboard from '../../components/AddToDashboard.svelte'
  import AlertWhen from '../../components/AlertWhen.svelte'
  import PinButton from '../../components/PinButton.svelte'
  import { withFixedWindow } from '../../language/windows'
  import { describeQuery } from '../../language/builder/describe'

  let { query, children }: { query: string; children?: Snippet } = $props()

  const parsed = new ParsedQuery(() => query, 'logql')
</script>

<div class="row wrap">
  <h2>{describeQuery(parsed.last).title}</h2>
  <AddToDashboard queries={[query]} language="logql" />
  <AlertWhen {query} language="logql" />
  <PinButton selection={{ logs: [withFixedWindow(query)] }} />
  {@render children?.()}
</div>

<style>
  div {
    padding: 0 12px 4px;
  }
</style>
