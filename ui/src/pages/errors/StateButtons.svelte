<!-- Resolves, ignores or reopens an error. -->
<script lang="ts">
  import { asApiError } from '../../api/client'
  import { setErrorState, type ErrorGroup } from '../../api/errors'
  import { server } from '../../api/info.svelte'
  import { session } from '../../api/session.svelte'
  import { notice } from '../../state/notice.svelte'
  import { isOpen } from './groups'

  let { group, small = false, changed }: { group: ErrorGroup; small?: boolean; changed: () => void } = $props()

  const MESSAGES = {
    resolved: 'Resolved. If the error occurs again, it is marked as regressed.',
    ignored: 'Ignored. The error is listed under the state Ignored.',
    unresolved: 'Reopened.',
  }

  async function set(state: keyof typeof MESSAGES): Promise<void> {
    try {
      await setErrorState(group.id, state)
      notice.show(MESSAGES[state])
      changed()
    } catch (error) {
      notice.show(asApiError(error).message)
    }
  }
</script>

{#if !server.start?.incident && session.can('silences')}
  {#if isOpen(group)}
    <button class="button" class:small class:primary={!small} onclick={() => set('resolved')}>Resolve</button>
    <button class="button" class:small onclick={() => set('ignored')}>Ignore</button>
  {:else}
    <button class="button" class:small onclick={() => set('unresolved')}>Reopen</button>
  {/if}
{/if}
