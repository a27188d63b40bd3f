<!-- The receivers of a rule's alerts, for a user who may not see the routes. -->
<script lang="ts">
  import { query as ask } from '../../api/query.svelte'
  import { fetchReceiversOf } from '../../api/routing'
  import type { Labels } from '../../api/series'

  let { labels }: { labels: Labels } = $props()

  /** As a text, so that typing in other fields of the form repeats no request. */
  const text = $derived(JSON.stringify(labels))
  const receivers = ask((signal) => fetchReceiversOf(JSON.parse(text) as Labels, signal))
  const reached = $derived((receivers.data ?? []).filter(({ discards }) => !discards).map(({ name }) => name))
</script>

{#if receivers.error}<p class="dim">The receivers of this rule are not known: {receivers.error.message}</p>
{:else if receivers.data}
  <p class="dim">
    {#if reached.length > 0}Notifications go to {reached.join(', ')}.
    {:else}<span class="level-warn">
        ⚠ No route leads these labels to a receiver of yours. Ask an admin for one.
      </span>{/if}
    Further labels of the query can choose other routes.
  </p>
{/if}
