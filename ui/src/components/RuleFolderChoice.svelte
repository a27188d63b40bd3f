<!-- The folder of a new rule or SLO, for a user who has several. The folder decides which data the rule reads. -->
<script lang="ts">
  import { session } from '../api/session.svelte'

  let { folder = $bindable() }: { folder: string | undefined } = $props()

  // The empty path is the top level, but a required list takes an empty value for no choice.
  const chosen = $derived(folder === undefined ? '' : `/${folder}`)
</script>

{#if session.ruleFolders.length > 1}
  <label class="row">
    Folder
    <select class="input" required bind:value={() => chosen, (next) => (folder = next.slice(1))}>
      <option value="" disabled>Choose the team’s folder</option>
      {#each session.ruleFolders as one (one.folder)}
        <option value="/{one.folder}">{one.folder || 'No folder'}</option>
      {/each}
    </select>
  </label>
{/if}
