<!-- The server's notes on the limits of the results on the page. -->
<script lang="ts">
  import { limitNotes } from '../state/incomplete.svelte'
</script>

{#if limitNotes.reasons.length > 0}<p class="dim" role="note">Note: {limitNotes.reasons.join('. Note: ')}.</p>{/if}

<style>
  p {
    grid-column: 1 / -1;
    padding: 3px 12px;
    border-top: 1px solid var(--line);
    font-size: 11px;
  }
</style>
