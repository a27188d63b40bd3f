<!-- Explains an empty result on a server that has no data at all, and leads to the instructions. Otherwise it shows nothing. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { server } from '../api/info.svelte'
  import { session } from '../api/session.svelte'
  import { href, route } from '../state/route.svelte'

  // The first data may have arrived since the UI was loaded.
  $effect(() => {
    void route.nowMs
    untrack(() => server.isEmpty && void server.load())
  })
</script>

{#if server.isEmpty && !server.start?.incident}
  {#if session.can('push')}
    <p>There are no logs, metrics or traces from the last 30 days.</p>
    <a class="button primary" href={href('home')}>See how to send data</a>
  {:else}<p>This tenant has no data from the last 30 days that your role can read.</p>{/if}
{/if}

<style>
  p {
    text-align: center;
  }
</style>
