<!-- Dashboards: the list with import, or one open dashboard. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { asApiError } from '../../api/client'
  import { deleteDocument, listDocuments, writeDocument, type DocumentEntry } from '../../api/documents'
  import { INTEGRATION_TAG, isOfIntegration } from '../../api/integrations'
  import { session } from '../../api/session.svelte'
  import EmptyState from '../../components/EmptyState.svelte'
  import ErrorBox from '../../components/ErrorBox.svelte'
  import Icon from '../../components/Icon.svelte'
  import Placeholder from '../../components/Placeholder.svelte'
  import { notice } from '../../state/notice.svelte'
  import { query as ask } from '../../api/query.svelte'
  import { go, href, route } from '../../state/route.svelte'
  import DashboardView from './DashboardView.svelte'
  import DashboardCards from './DashboardCards.svelte'
  import { EMPTY_DASHBOARD } from './edits'
  import { noteOpened } from './favourites.svelte'
  import FolderChoice from './FolderChoice.svelte'
  import { canEditIn, newDashboardName, uidOf, unusedName, writableFolder } from './folders'
  import ImportNotes from './ImportNotes.svelte'
  import { dashboardAt } from './linkedDashboards'
  import { dashboardOf, relocated, type Dashboard } from './model'
  import { importNotes } from './notes'
  import { PANEL_KINDS } from './panels/kinds'
  import RestoreOffer from './RestoreOffer.svelte'
  import { STARTER } from './starter'

  const opened = $derived(route.get('dashboard'))
  const dashboards = ask((signal) => (opened ? undefined : listDocuments('dashboard', signal)))
  const folders = ask((signal) => (opened ? undefined : listDocuments('folder', signal)))

  // The server redirects Grafana's addresses here with the uid, which can differ from the name of the dashboard.
  const linkedUid = $derived(opened ? '' : route.get('uid'))
  const linked = $derived(linkedUid ? dashboardAt(`/d/${linkedUid}`, dashboards.data ?? []) : undefined)
  $effect(() => {
    if (linked) go({ dashboard: linked.name, uid: null }, { replace: true })
  })

  $effect(() => {
    const name = opened
    if (name) untrack(() => noteOpened(name))
  })

  const canCreate = $derived(session.can('boards'))
  let wanted = $state('')
  let folderPath = $state<string>()
  let pasted = $state('')
  let isImporting = $state(false)
  let fault = $state('')
  let deleted = $state('')
  let imported = $state.raw<{ name: string; title: string; content: unknown }[]>([])
  /** Whether the user has no dashboard yet. Those of integrations come by themselves. */
  const isBeginning = $derived(canCreate && imported.length === 0 && dashboards.data?.every(isOfIntegration))
  const notesOf = (content: unknown) => importNotes(content, PANEL_KINDS, [...(dashboards.data ?? []), ...imported])
  const nameOf = (title: string) => unusedName(title, 'dashboard', [...(dashboards.data ?? []), ...imported])

  async function writeNew(name: string, content: object): Promise<void> {
    const { uid, folder: wanted } = dashboardOf(content)
    const folder = await writableFolder(wanted, folderPath)
    await writeDocument('dashboard', name, relocated(content, { folder })).catch((error: unknown) => {
      // A dashboard that the user cannot see may have the same uid.
      if (!uid || asApiError(error).status !== 403) throw error
      return writeDocument('dashboard', name, relocated(content, { folder, uid: undefined }))
    })
  }

  async function store(text: string): Promise<void> {
    const content: unknown = JSON.parse(text)
    const dashboard = dashboardOf(content)
    const title = dashboard.title || 'Untitled'
    // Two dashboards with one uid could not be told apart by links and by programs.
    const taken = dashboards.data?.find((entry) => uidOf(entry) === dashboard.uid)
    const canReplace = taken && !taken.readOnly && canEditIn(taken.folder, folders.data ?? [])
    const replaces = canReplace && confirm(`“${taken.title}” has the same uid. Replace it? Cancel imports a copy.`)
    const name = replaces ? taken.name : nameOf(title)
    if (replaces) await writeDocument('dashboard', name, relocated(content, { title, folder: taken.folder }))
    else await writeNew(name, relocated(content, { title, ...(taken && { uid: undefined }) }))
    imported = [...imported, { name, title, content }]
  }

  async function importAll(texts: string[]): Promise<void> {
    fault = ''
    imported = []
    for (const text of texts) {
      try {
        await store(text)
      } catch (error) {
        fault = error instanceof SyntaxError ? `The JSON is invalid: ${error.message}` : asApiError(error).message
      }
    }
    dashboards.again()
    pasted = ''
    const [only] = imported
    if (imported.length === 1 && only && notesOf(only.content).length === 0 && !fault) go({ dashboard: only.name })
  }

  async function importFiles(files: FileList | null | undefined): Promise<void> {
    if (canCreate && files?.length) await importAll(await Promise.all([...files].map((file) => file.text())))
  }

  async function create(dashboard: Dashboard): Promise<void> {
    const name = newDashboardName(dashboard.title ?? '', [...(dashboards.data ?? []), ...imported])
    try {
      await writeNew(name, dashboard)
      go({ dashboard: name, edit: dashboard === EMPTY_DASHBOARD })
    } catch (error) {
      fault = asApiError(error).message
    }
  }

  async function copyDashboard(content: object): Promise<boolean> {
    const dashboard = dashboardOf(content)
    const title = `${dashboard.title ?? 'Dashboard'} (copy)`
    try {
      const name = unusedName(title, 'dashboard', await listDocuments('dashboard'))
      const tags = dashboard.tags?.filter((tag) => tag !== INTEGRATION_TAG)
      await writeNew(name, relocated(content, { title, uid: undefined, metadata: undefined, tags }))
      notice.show(`You are editing the copy “${title}”. The original stays unchanged.`)
      go({ dashboard: name, edit: true })
      return true
    } catch (error) {
      notice.show(asApiError(error).message)
      return false
    }
  }

  async function remove({ name, title }: DocumentEntry): Promise<void> {
    if (!confirm(`Delete the dashboard “${title}”?`)) return
    try {
      await deleteDocument('dashboard', name)
      deleted = name
      dashboards.again()
    } catch (error) {
      notice.show(asApiError(error).message)
    }
  }
</script>

{#if opened}
  {#key opened}<DashboardView name={opened} saveCopy={copyDashboard} />{/key}
{:else}
  <!-- svelte-ignore a11y_no_static_element_interactions -->
  <div
    class="page-body"
    ondragover={(event) => event.preventDefault()}
    ondrop={(event) => {
      event.preventDefault()
      void importFiles(event.dataTransfer?.files)
    }}
  >
    <div class="row wrap">
      {#if dashboards.data?.length !== 0}
        <input
          class="input search"
          type="search"
          placeholder="Find a dashboard"
          aria-label="Find a dashboard"
          bind:value={wanted}
        />
      {/if}
      <span class="gap"></span>
      {#if canCreate}
        <FolderChoice bind:path={folderPath} />
        <button class="button" aria-expanded={isImporting} onclick={() => (isImporting = !isImporting)}>
          Import from Grafana
        </button>
        <button class={['button', { primary: !isBeginning && !isImporting }]} onclick={() => create(EMPTY_DASHBOARD)}>
          <Icon name="plus" size={14} />New dashboard
        </button>
      {/if}
    </div>
    {#if fault}<p class="callout" data-tone="error" role="alert">{fault}</p>{/if}
    {#if deleted}<RestoreOffer name={deleted} restored={() => go({ dashboard: deleted })} />{/if}
    {#if linkedUid && dashboards.data && !linked}
      <p class="callout" data-tone="error" role="alert">No dashboard that you can see has the uid “{linkedUid}”.</p>
    {/if}
    {#each imported as entry, at (at)}
      <div class="callout" data-tone="good">
        <strong>Imported: <a href={href('dashboards', { dashboard: entry.name })}>{entry.title}</a></strong>
        <ImportNotes notes={notesOf(entry.content)} content={entry.content} />
      </div>
    {/each}
    {#if isImporting}
      <form
        class="card padded vstack"
        onsubmit={(event) => {
          event.preventDefault()
          void importAll([pasted])
        }}
      >
        <h2>Import dashboards</h2>
        <p class="dim">
          Export the JSON of a dashboard in Grafana, or download it from grafana.com. It needs no data sources, because
          all queries run on this server.
        </p>
        <textarea
          class="input mono"
          rows="5"
          placeholder="Drop files on this page, or paste the JSON"
          aria-label="JSON of a dashboard"
          bind:value={pasted}></textarea>
        <div class="row">
          <label class="button">
            Choose files
            <input
              class="hidden"
              type="file"
              accept=".json,application/json"
              multiple
              onchange={(event) => importFiles(event.currentTarget.files)}
            />
          </label>
          <span class="gap"></span>
          <button class="button primary" disabled={pasted.trim() === ''}>Import</button>
        </div>
      </form>
    {/if}
    {#if dashboards.error}<ErrorBox error={dashboards.error} retry={() => dashboards.again()} />
    {:else if !dashboards.data}<Placeholder />{/if}
    {#if dashboards.data?.length}
      <DashboardCards dashboards={dashboards.data} folders={folders.data ?? []} {wanted} {remove} />
    {/if}
    {#if isBeginning && !isImporting && !wanted}
      <EmptyState icon="dashboards" text="Start with a dashboard of the requests, errors and latency of your services.">
        <button class="button primary" onclick={() => create(STARTER)}>Create the dashboard “Services”</button>
      </EmptyState>
    {:else if dashboards.data?.length === 0 && !canCreate}
      <EmptyState icon="dashboards" text="There are no dashboards that you can see." />
    {/if}
  </div>
{/if}

<style>
  .search {
    flex: 0 1 360px;
  }
  label:focus-within {
    outline: 2px solid var(--leaf);
  }
</style>
