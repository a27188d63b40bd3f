<!-- Begins an alerting rule from the query of a page. -->
<script lang="ts">
  import { server } from '../api/info.svelte'
  import { session } from '../api/session.svelte'
  import type { Language } from '../language/complete'
  import { href } from '../state/route.svelte'

  let { query, language, isSmall = true }: { query: string; language: Language; isSmall?: boolean } = $props()
</script>

{#if server.has('alerts') && session.can('rules')}
  <a class="button quiet" class:small={isSmall} href={href('alerts', { new: language, q: query })}>Alert when…</a>
{/if}
