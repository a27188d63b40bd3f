<!-- An open dashboard: variables, sections, panels, and their edits. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { asApiError } from '../../api/client'
  import { query as ask } from '../../api/query.svelte'
  import { listDocuments, readDocument, writeDocument } from '../../api/documents'
  import { server } from '../../api/info.svelte'
  import { fetchIntegrations, isOfIntegration } from '../../api/integrations'
  import { session } from '../../api/session.svelte'
  import ActionMenu from '../../components/ActionMenu.svelte'
  import Dialog from '../../components/Dialog.svelte'
  import EmptyState from '../../components/EmptyState.svelte'
  import ErrorBox from '../../components/ErrorBox.svelte'
  import FiringAlerts from '../../components/FiringAlerts.svelte'
  import Icon from '../../components/Icon.svelte'
  import AlertOffers from '../../components/integrations/AlertOffers.svelte'
  import Menu from '../../components/Menu.svelte'
  import QueryNotes from '../../components/QueryNotes.svelte'
  import Waiting from '../../components/Waiting.svelte'
  import { addShortcuts } from '../../state/keys.svelte'
  import { download, notice } from '../../state/notice.svelte'
  import { go, href, route } from '../../state/route.svelte'
  import { dateTimeText, parseRefresh } from '../../state/time'
  import { BROWSER_ZONE, zoneOf } from '../../state/zone'
  import { withAlertThresholds } from './alertThresholds'
  import DashboardLinks from './DashboardLinks.svelte'
  import DashboardSettings from './DashboardSettings.svelte'
  import { draftOf, keepDraft } from './drafts'
  import { addPanel, addRow, newPanel, replacePanel } from './edits'
  import { fetchEvents } from './events'
  import FavouriteButton from './FavouriteButton.svelte'
  import { canEditIn, foldersForPermissions } from './folders'
  import { History } from './history.svelte'
  import ImportNotes from './ImportNotes.svelte'
  import KioskControls from './KioskControls.svelte'
  import {
    annotationsOf,
    dashboardOf,
    hasLinks,
    isConverted,
    relocated,
    variablesOf,
    type Dashboard,
    type Panel,
  } from './model'
  import { importNotes } from './notes'
  import PanelEditor from './PanelEditor.svelte'
  import { PANEL_KINDS } from './panels/kinds'
  import { announce, whenComplete } from './print'
  import RestoreOffer from './RestoreOffer.svelte'
  import { linkedText, Scopes } from './scopes'
  import SectionList from './SectionList.svelte'
  import { sectionTree } from './sectionTree'
  import { conversionNote } from './unreadKeys'
  import VariableEditor from './VariableEditor.svelte'
  import VariablePickers from './VariablePickers.svelte'
  import type { Values } from './variables'
  import { loadVariables, type Scope } from './variableValues'
  import VersionList from './VersionList.svelte'
  import { isListed, toggleListed } from './viewState'

  interface Props {
    name: string
    /** Stores the dashboard under a name of its own, and opens it. Returns whether it was stored. */
    saveCopy: (content: object) => Promise<boolean>
  }
  let { name, saveCopy }: Props = $props()

  // A dashboard is made anew for each name.
  // svelte-ignore state_referenced_locally
  const draft = draftOf(name)
  const history = new History()
  if (draft) history.change(draft.dashboard, undefined)
  let version = $state(draft?.version ?? '')
  let hasConflict = $state(false)
  const scopes = new Scopes()
  let dialog = $state.raw<'settings' | 'variables' | 'versions' | 'notes' | undefined>()
  let edited = $state.raw<{ panel: Panel; values: Values; isNew: boolean } | undefined>()

  const stored = ask((signal) => readDocument<object>('dashboard', name, signal))
  const saved = $derived(stored.data && dashboardOf(stored.data.content))
  /** Dashboards from files of the server have no version, and nobody can change them here. */
  const isReadOnly = $derived(stored.data !== undefined && stored.data.version === '')
  const isAutomatic = $derived(isOfIntegration({ name, readOnly: isReadOnly }))
  const hasAlerts = $derived(isAutomatic && server.has('alerts'))
  const integrations = ask((signal) => (hasAlerts ? fetchIntegrations(signal) : undefined))
  const alerts = $derived(integrations.data?.find((one) => one.dashboard === name)?.alerts ?? [])
  const dashboard = $derived(history.present ?? (saved && withAlertThresholds(saved, alerts)))
  const isMissing = $derived(stored.error?.status === 404)
  const isLinked = $derived(dashboard !== undefined && hasLinks(dashboard))
  const dashboards = ask((signal) => (isLinked || isMissing ? listDocuments('dashboard', signal) : undefined))
  // The address may have the uid instead of the name, which differs for a provisioned dashboard.
  $effect(() => {
    const found = isMissing && dashboards.data?.find((one) => one.uid === name && one.name !== name)
    if (found) go({ dashboard: found.name }, { replace: true })
  })
  const folders = ask(foldersForPermissions)
  const canEdit = $derived(canEditIn(saved?.folder, folders.data ?? []))
  const isEditing = $derived(canEdit && stored.data?.version !== '' && route.get('edit') === '1')
  const offersEdit = $derived(canEdit && !isReadOnly && !route.isPrint && !route.isKiosk)
  const linked = $derived(linkedText())
  /** Only variables decide which values there are, so that other edits repeat no query. */
  const templating = $derived(dashboard && JSON.stringify([dashboard.templating, dashboard.__inputs]))
  const paramOf = (variable: string) => `var-${variable}`
  const variables = ask((signal) => {
    const { range, zone } = route
    const [present, inputs] = [untrack(() => dashboard), [templating, range, zone]]
    void linked
    if (!present) return undefined
    const load = (linked: Scope['linked'], before: Values | undefined) =>
      loadVariables(present, linked, range, signal, { zone, before })
    return scopes
      .load({ key: '', variables: variablesOf(present), paramOf, inputs, load }, signal)
      .then((found) => ({ values: found, range }))
  })
  // Panels get a new range together with its values. Otherwise the values would cancel the queries that the range has started.
  const values = $derived<Values>(variables.data?.values ?? new Map())
  const range = $derived(variables.data?.range)
  const hidden = $derived(new Set(route.all('hide')))
  const annotations = $derived(dashboard ? annotationsOf(dashboard) : [])
  const events = ask((signal) =>
    dashboard && range && annotations.length > 0 ? fetchEvents(dashboard, hidden, values, range, signal) : undefined,
  )

  $effect(() => {
    if (stored.data && !untrack(() => history.present)) version = stored.data.version
  })
  $effect(() => {
    if (draft && saved) untrack(() => history.precede(saved))
  })
  $effect(() => keepDraft(name, history.present && { dashboard: history.present, version }))
  // Unsaved work is shown as it was left.
  if (draft) go({ edit: true }, { replace: true })
  // A dashboard brings its own range, refresh and time zone, unless the address names them.
  $effect(() => {
    if (!saved) return
    const { time, refresh, timezone } = saved
    const seconds = parseRefresh(refresh || '') / 1000
    let isOwnZone = false
    // A teardown reads the state from before the change, and would lead back to the address that was left. So it is deferred, and
    // with it the setup, which must follow the teardown of the last run.
    queueMicrotask(() => {
      isOwnZone = zoneOf(timezone ?? '') !== BROWSER_ZONE && route.get('tz') === ''
      go(
        {
          ...(time?.from && route.get('from') === '' && { from: time.from, to: time.to }),
          ...(seconds > 0 && route.refreshMs === 0 && { refresh: `${seconds}s` }),
          ...(isOwnZone && { tz: timezone }),
        },
        { replace: true },
      )
    })
    // Other pages keep their own pace.
    return () =>
      queueMicrotask(() => {
        if (seconds > 0 && route.get('refresh') === `${seconds}s`) go({ refresh: null }, { replace: true })
        // The next dashboard brings its own range, while a link to the logs of a panel keeps this one.
        const isInList = route.page === 'dashboards' && route.get('dashboard') === ''
        if (isInList && route.from === time?.from && route.to === time.to)
          go({ from: null, to: null }, { replace: true })
        if (isOwnZone) go({ tz: null }, { replace: true })
      })
  })
  $effect(() => {
    const [error, printTitle] = [stored.error ?? variables.error, dashboard?.title ?? name]
    if (!route.isPrint) return
    if (error) announce({ printError: error.message })
    else if (variables.data) void whenComplete().then(() => announce({ printTitle }))
  })

  async function print(): Promise<void> {
    go({ mode: 'print' }, { replace: true })
    await whenComplete()
    if (!route.isPrint) return
    window.print()
    go({ mode: null }, { replace: true })
  }
  $effect(() =>
    isEditing
      ? addShortcuts([
          { keys: 'u', label: 'undo', run: () => history.undo() },
          { keys: 'U', label: 'redo', run: () => history.redo() },
        ])
      : undefined,
  )

  const sections = $derived(dashboard ? sectionTree(dashboard) : [])
  const content = $derived(stored.data?.content)
  const isSchemaV2 = $derived(content !== undefined && isConverted(content))
  /** Dashboards from files and from the API have passed no dialog of an import. */
  const notes = $derived(
    content && !isAutomatic && (!isLinked || dashboards.data)
      ? importNotes(content, PANEL_KINDS, dashboards.data ?? [])
      : [],
  )

  const change = (next: Dashboard) => history.change(next, saved)

  const openEditor = (panel: Panel, values: Values) => (edited = { panel, values, isNew: false })

  function finishEdit(panel: Panel): void {
    if (edited && dashboard)
      change(edited.isNew ? addPanel(dashboard, panel) : replacePanel(dashboard, edited.panel, [panel]))
    edited = undefined
    if (!isEditing) go({ edit: true }, { replace: true })
  }

  function stopEditing(): void {
    history.clear()
    if (hasConflict) stored.again()
    hasConflict = false
    go({ edit: null }, { replace: true })
  }

  async function save(expectedVersion?: string): Promise<void> {
    if (!history.present) return stopEditing()
    try {
      version = await writeDocument('dashboard', name, history.present, expectedVersion)
      stored.again()
      dashboards.again()
      notice.show('Saved.')
      stopEditing()
    } catch (error) {
      const { status, message } = asApiError(error)
      if (status === 412) hasConflict = true
      else notice.show(message)
    }
  }

  async function saveDraftAsCopy(edits: Dashboard): Promise<void> {
    const original = name
    if (await saveCopy(edits)) keepDraft(original, undefined)
  }

  /** Adds the uid by which the API knows the dashboard, so that uploading the file updates it instead of making another. */
  function downloadJson(content: object): void {
    // Grafana and the API reject other uids, and a name can be longer or come from a file's name.
    const named = isConverted(content) ? relocated(content, { uid: name }) : { ...content, uid: name }
    const file = !dashboard?.uid && /^[\w-]{1,40}$/.test(name) ? named : content
    download(`${name}.json`, JSON.stringify(file, null, 2), 'application/json')
  }
</script>

<div class="dashboard">
  <div class="toolbar row wrap">
    {#if !route.isPrint && !route.isKiosk}<a
        class="button quiet icon"
        href={href('dashboards')}
        aria-label="All dashboards"
        title="All dashboards"
      >
        <Icon name="left" />
      </a>{/if}
    {#if isEditing && dashboard}
      <input
        class="input title"
        aria-label="Title"
        value={dashboard.title}
        onchange={(event) => change({ ...dashboard, title: event.currentTarget.value })}
      />
    {:else}<h2 class="headline" title={dashboard?.description}>{dashboard?.title}</h2>
      {#if dashboard && !route.isPrint && !route.isKiosk}<FavouriteButton {name} />{/if}
    {/if}
    {#if dashboard}<VariablePickers {dashboard} variables={variablesOf(dashboard)} {values} {paramOf} />{/if}
    {#each annotations as annotation (annotation)}
      {const title = $derived(annotation.name ?? '')}
      {#if !annotation.hide}
        <label class="row">
          <input type="checkbox" checked={!isListed('hide', title)} onchange={() => toggleListed('hide', title)} />
          {title}
        </label>
      {/if}
    {/each}
    {#if events.data?.notes.length}<span class="level-warn" title={events.data.notes.join('\n')}>!</span>{/if}
    <span class="gap"></span>
    {#if route.isPrint}
      {dateTimeText(route.range.startMs, route.zone)} to {dateTimeText(route.range.endMs, route.zone)}
    {:else if route.isKiosk}<KioskControls />
    {:else if isEditing && dashboard}
      <button
        class="button icon"
        aria-label="Undo"
        title="Undo  u"
        disabled={!history.canUndo}
        onclick={() => history.undo()}
      >
        ↶
      </button>
      <button
        class="button icon"
        aria-label="Redo"
        title="Redo  U"
        disabled={!history.canRedo}
        onclick={() => history.redo()}
      >
        ↷
      </button>
      <Menu label="">
        {#snippet button()}<Icon name="plus" size={14} />Add{/snippet}
        {#snippet children(close)}
          <button
            class="button quiet"
            onclick={() => {
              close()
              edited = { panel: newPanel(dashboard), values, isNew: true }
            }}
          >
            Panel
          </button>
          <button
            class="button quiet"
            onclick={() => {
              close()
              change(addRow(dashboard))
            }}
          >
            Row
          </button>
        {/snippet}
      </Menu>
      <button class="button" onclick={() => (dialog = 'variables')}>Variables</button>
      <button class="button" onclick={() => (dialog = 'settings')}>Settings</button>
      <button class="button" onclick={stopEditing}>Cancel</button>
      <button class="button primary" onclick={() => save(version)}>Save</button>
    {:else if dashboard}
      {#if notes.length > 0}
        <button class="button level-warn" onclick={() => (dialog = 'notes')}>⚠ {notes.length} unsupported</button>
      {/if}
      <DashboardLinks {dashboard} dashboards={dashboards.data ?? []} {values} />
      {#if hasAlerts}<AlertOffers dashboard={name} changed={() => integrations.again()} />{/if}
      {#if canEdit && !isReadOnly}<button class="button" onclick={() => go({ edit: true }, { replace: true })}>
          <Icon name="edit" size={14} />Edit
        </button>
      {:else if session.can('boards')}<button
          class="button"
          onclick={() => saveCopy((isSchemaV2 && content) || dashboard)}
        >
          {isAutomatic ? 'Edit a copy' : 'Save a copy'}
        </button>{/if}
      <ActionMenu
        actions={[
          { title: 'Print or PDF', run: print },
          { title: 'Kiosk', hint: 'Hides the navigation', run: () => go({ kiosk: true }) },
          !isReadOnly && { title: 'Versions', run: () => (dialog = 'versions') },
          !isAutomatic && { title: 'Unsupported parts', run: () => (dialog = 'notes') },
          { title: 'Download as JSON for Grafana', run: () => downloadJson(content ?? dashboard) },
        ]}
      />
    {/if}
    {#if isEditing && isSchemaV2}<p class="conflict callout" data-tone="warn" role="note">
        {conversionNote(content)}
      </p>{/if}
    {#if hasConflict && dashboard}
      <p class="row wrap conflict callout" data-tone="warn" role="alert">
        <span class="gap">Somebody else has changed this dashboard since you opened it.</span>
        <button class="button" onclick={() => downloadJson(dashboard)}>Download my version</button>
        <button class="button" onclick={() => saveDraftAsCopy(dashboard)}>Save as a copy</button>
        <button class="button" onclick={() => save()}>Overwrite</button>
      </p>
    {/if}
  </div>
  <Waiting query={variables} />
  <QueryNotes withScope />
  {#if stored.error}<ErrorBox error={stored.error} retry={() => stored.again()} />{/if}
  {#if isMissing}<RestoreOffer {name} restored={() => stored.again()} />{/if}
  {#if alerts.some(({ state }) => state !== 'offered')}
    <div class="health"><FiringAlerts names={alerts.map((alert) => alert.name)} /></div>
  {/if}
  {#if range && dashboard}
    {#if sections.length > 0}
      <SectionList
        {dashboard}
        nodes={sections}
        {values}
        {range}
        {scopes}
        dashboards={dashboards.data ?? []}
        events={events.data?.events ?? []}
        edit={isEditing ? openEditor : undefined}
        beginEdit={offersEdit ? openEditor : undefined}
        {change}
      />
    {:else}
      <EmptyState icon="dashboards" text="This dashboard has no panels yet.">
        {#if offersEdit}
          <button class="button primary" onclick={() => (edited = { panel: newPanel(dashboard), values, isNew: true })}>
            Add a panel
          </button>
        {/if}
      </EmptyState>
    {/if}
  {/if}
</div>
{#if dashboard}
  {#if edited}<PanelEditor
      {dashboard}
      panel={edited.panel}
      values={edited.values}
      done={finishEdit}
      close={() => (edited = undefined)}
    />{/if}
  {#if dialog === 'settings'}<DashboardSettings {dashboard} {change} close={() => (dialog = undefined)} />{/if}
  {#if dialog === 'variables'}<VariableEditor {dashboard} {change} close={() => (dialog = undefined)} />{/if}
  {#if dialog === 'notes' && content}
    <Dialog label="Unsupported parts" close={() => (dialog = undefined)} wide>
      <div class="notes vstack">
        <h2>Unsupported parts</h2>
        <ImportNotes {notes} {content} />
      </div>
    </Dialog>
  {/if}
  {#if dialog === 'versions'}<VersionList
      {name}
      folder={saved?.folder}
      canRestore={canEdit}
      restored={() => {
        dialog = undefined
        stored.again()
      }}
      close={() => (dialog = undefined)}
    />{/if}
{/if}

<style>
  .health > :global(*) {
    margin-bottom: var(--space-3);
  }
  .dashboard {
    height: 100%;
    overflow: auto;
    padding: 0 var(--gutter) var(--space-5);
  }
  .toolbar {
    position: sticky;
    top: 0;
    z-index: 5;
    padding: var(--space-3) 0;
    background: var(--page);
  }
  .title {
    width: 260px;
    font-weight: 600;
  }
  .conflict {
    width: 100%;
  }
  .notes {
    padding: var(--space-4) var(--space-5);
  }
</style>
