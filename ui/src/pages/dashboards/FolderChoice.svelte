<!-- The folder of new dashboards, for a user whose permission is limited to several folders. -->
<script lang="ts">
  import { session } from '../../api/session.svelte'

  let { path = $bindable() }: { path: string | undefined } = $props()

  const paths = $derived(session.folders('boards'))
</script>

{#if paths.length > 1}
  <label class="row">
    Folder of new dashboards
    <select class="input" bind:value={() => path ?? paths[0], (next) => (path = next)}>
      {#each paths as one (one)}<option>{one}</option>{/each}
    </select>
  </label>
{/if}
