<!-- Earlier versions of a dashboard. Restoring one makes a new version, so nothing is lost. -->
<script lang="ts">
  import { asApiError } from '../../api/client'
  import { query as ask } from '../../api/query.svelte'
  import { listVersions, readVersion, writeDocument } from '../../api/documents'
  import Dialog from '../../components/Dialog.svelte'
  import { notice } from '../../state/notice.svelte'
  import { route } from '../../state/route.svelte'
  import { agoText, dateTimeText } from '../../state/time'
  import { changesBetween } from './changes'
  import { dashboardOf, relocated } from './model'

  interface Props {
    name: string
    /** Uid of the dashboard's present folder. */
    folder: string | undefined
    canRestore: boolean
    restored: () => void
    close: () => void
  }
  let { name, folder, canRestore, restored, close }: Props = $props()

  const versions = ask((signal) => listVersions(name, signal))
  let opened = $state<number | undefined>()
  const changes = ask((signal) => (opened === undefined ? undefined : changesOf(opened, signal)))

  async function changesOf(version: number, signal: AbortSignal): Promise<string[]> {
    const before = versions.data?.find((one) => one.version < version && !one.isDeleted)
    const [next, last] = await Promise.all([
      readVersion<unknown>(name, version, signal),
      before && readVersion<unknown>(name, before.version, signal),
    ])
    return last ? changesBetween(dashboardOf(last), dashboardOf(next)) : ['This is the oldest stored version.']
  }

  async function restore(version: number): Promise<void> {
    try {
      const content = await readVersion(name, version)
      const old = dashboardOf(content)
      // The folder decides who sees the dashboard, so it is not restored.
      await writeDocument('dashboard', name, old.folder === folder ? content : relocated(content, { folder }))
      notice.show(`Version ${version} was restored.`)
      restored()
    } catch (error) {
      notice.show(asApiError(error).message)
    }
  }
</script>

<Dialog label="Versions" {close}>
  <div class="card padded vstack">
    <h2>Versions</h2>
    {#if versions.error}<p class="level-error">{versions.error.message}</p>{/if}
    <ul>
      {#each versions.data ?? [] as one, at (one.version)}
        <li class="row">
          <button
            class="button quiet gap cut"
            aria-expanded={opened === one.version}
            disabled={one.isDeleted}
            onclick={() => (opened = opened === one.version ? undefined : one.version)}
          >
            <b>{one.version}</b>
            {#if one.savedMs}<span title={dateTimeText(one.savedMs, route.zone)}>
                {agoText(one.savedMs, Date.now())}
              </span>{/if}
            {#if one.by}<span class="dim">by {one.by}</span>{/if}
            {#if one.message}<span class="cut">{one.message}</span>{/if}
            {#if one.isDeleted}<span class="dim">deleted</span>{/if}
          </button>
          {#if at === 0}<span class="badge">current</span>
          {:else if !one.isDeleted && canRestore}<button class="button small" onclick={() => restore(one.version)}>
              Restore
            </button>{/if}
        </li>
        {#if opened === one.version}
          <li class="callout">
            {#each changes.data ?? [] as change, index (index)}<p>{change}</p>
            {:else}<p class="dim">
                {changes.loading ? '…' : (changes.error?.message ?? 'No visible changes')}
              </p>{/each}
          </li>
        {/if}
      {:else}<li class="dim">{versions.loading ? '…' : 'There are no earlier versions.'}</li>{/each}
    </ul>
    <div class="row"><span class="gap"></span><button class="button" onclick={close}>Close</button></div>
  </div>
</Dialog>
