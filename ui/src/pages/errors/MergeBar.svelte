<!-- Merges the selected error groups into the one that was seen first. -->
<script lang="ts">
  import { asApiError } from '../../api/client'
  import { mergeErrors, withWarning, type ErrorGroup } from '../../api/errors'
  import { notice } from '../../state/notice.svelte'

  let { groups, clear, changed }: { groups: ErrorGroup[]; clear: () => void; changed: () => void } = $props()

  const [target, ...others] = $derived(groups.toSorted((a, b) => a.firstSeenMs - b.firstSeenMs))

  async function merge(): Promise<void> {
    if (!target) return
    try {
      const response = await mergeErrors(
        target.id,
        others.map((one) => one.id),
      )
      notice.show(withWarning('Merged. To undo this, open the error and choose Unmerge.', response))
      clear()
      changed()
    } catch (error) {
      notice.show(asApiError(error).message)
    }
  }
</script>

{#if target}
  <div class="bar row wrap card" role="group" aria-label="Selected errors">
    <span role="status">
      {others.length > 0
        ? `${groups.length} errors of ${target.displayName} are selected. Merged errors share their count, state and alerts.`
        : `Select more errors of ${target.displayName} to merge them.`}
      {#if groups.some(({ state }) => state !== target.state)}
        <span class="level-warn">Their states differ. The one that was set last will apply to all.</span>
      {/if}
    </span>
    <span class="gap"></span>
    <button class="button primary" disabled={others.length === 0} onclick={merge}>Merge</button>
    <button class="button" onclick={clear}>Cancel</button>
  </div>
{/if}

<style>
  .bar {
    position: sticky;
    bottom: 0;
    padding: var(--space-2) var(--space-4);
    box-shadow: var(--shadow);
  }
</style>
