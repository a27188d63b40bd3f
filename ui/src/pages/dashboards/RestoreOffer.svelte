<!-- Brings a deleted dashboard back from its versions. -->
<script lang="ts">
  import { listDocuments, listVersions, readVersion, writeDocument } from '../../api/documents'
  import { Mutation } from '../../api/mutation.svelte'
  import { query as ask } from '../../api/query.svelte'
  import { session } from '../../api/session.svelte'
  import { uidOf } from './folders'
  import { dashboardOf, relocated } from './model'

  let { name, restored }: { name: string; restored: () => void } = $props()

  const last = ask(async (signal) => {
    const [deletion, before] = await listVersions(name, signal)
    return deletion?.isDeleted && before ? readVersion<object>(name, before.version, signal) : undefined
  })
  const restoring = new Mutation()

  async function restore(content: object): Promise<void> {
    const dashboard = dashboardOf(content)
    const isHomeless = dashboard.folder && !(await listDocuments('folder')).map(uidOf).includes(dashboard.folder)
    // The folder decides who sees the dashboard.
    if (isHomeless && !confirm('Its folder no longer exists. Restore the dashboard outside of folders?')) return
    // Version 0 fails if somebody has taken the name since.
    await writeDocument('dashboard', name, isHomeless ? relocated(content, { folder: undefined }) : content, '"0"')
    restored()
  }
</script>

{#if last.data && session.can('boards')}
  {const content = $derived(last.data)}
  <p class="card row wrap" role="status">
    The dashboard {name} was deleted.
    <button class="button" onclick={() => restoring.run(() => restore(content))}>Restore</button>
    {#if restoring.error}<span class="level-error">{restoring.error}</span>{/if}
  </p>
{/if}

<style>
  p {
    margin-block: 8px;
    padding: 8px 12px;
  }
</style>
