<!-- Exceptions of all services in groups, or one open group. -->
<script lang="ts">
  import { route } from '../../state/route.svelte'
  import ErrorList from './ErrorList.svelte'
  import ErrorView from './ErrorView.svelte'
</script>

<div class="errors">
  {#if route.get('id')}
    {#key route.get('id')}<ErrorView id={route.get('id')} />{/key}
  {:else}
    <ErrorList />
  {/if}
</div>

<style>
  .errors {
    position: relative;
    display: grid;
    grid: auto-flow max-content / 100%;
    gap: 8px;
    height: 100%;
    overflow: auto;
    padding: 10px 12px 24px;
  }
</style>
