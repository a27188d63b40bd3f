<!-- Saves the present range and some services as one file, which `trefoil open` shows. -->
<script lang="ts">
  import { asApiError, send } from '../../api/client'
  import { fetchLabelValues } from '../../api/loki'
  import { query } from '../../api/query.svelte'
  import { fetchTagValues } from '../../api/tempoTags'
  import { withChecked } from '../../components/checked'
  import Dialog from '../../components/Dialog.svelte'
  import { download, notice } from '../../state/notice.svelte'
  import { route } from '../../state/route.svelte'
  import { dateTimeText } from '../../state/time'

  let { close }: { close: () => void } = $props()

  const range = $derived(route.range)
  const saving = new AbortController()
  $effect(() => () => saving.abort())

  let title = $state('')
  let chosen = $state<string[]>([])
  let hasDashboards = $state(true)
  let removesSecrets = $state(true)
  let expression = $state('')
  let isSaving = $state(false)
  let fault = $state('')

  const services = query(async (signal) => {
    const [ofLines, ofSpans] = await Promise.all([
      fetchLabelValues('service_name', range, '', signal),
      // Searches of traces may have a shorter limit.
      fetchTagValues('resource.service.name', range, '', signal).catch(() => []),
    ])
    return [...new Set([...ofLines, ...ofSpans.map(({ value }) => value)])].sort()
  })

  async function save(event: SubmitEvent): Promise<void> {
    event.preventDefault()
    isSaving = true
    fault = ''
    const params = {
      start: new Date(range.startMs).toISOString(),
      end: new Date(range.endMs).toISOString(),
      title,
      service: chosen,
      no_dashboards: String(!hasDashboards),
      keep_secrets: String(!removesSecrets),
      redact: (removesSecrets && expression) || undefined,
    }
    try {
      const response = await send('trefoil/api/v1/incident', params, { signal: saving.signal })
      const name = /"(.+)"/.exec(response.headers.get('Content-Disposition') ?? '')?.[1] ?? 'incident.trefoil'
      download(name, await response.blob(), 'application/octet-stream')
      notice.show(`Saved. “trefoil open ${name}” opens the file on any host.`)
      close()
    } catch (error) {
      fault = asApiError(error).message
    }
    isSaving = false
  }
</script>

<Dialog label="Save an incident" {close}>
  <form onsubmit={save}>
    <h2>Save an incident</h2>
    <p class="dim">
      The file contains the logs, metrics, complete traces and alerts from {dateTimeText(range.startMs, route.zone)} to
      {dateTimeText(range.endMs, route.zone)}.
    </p>
    <input class="input" placeholder="What happened" aria-label="What happened" maxlength="200" bind:value={title} />
    <fieldset class="row wrap">
      <legend>Services: {chosen.length || 'all'}</legend>
      {#each services.data ?? [] as name (name)}
        <label class="row">
          <input
            type="checkbox"
            bind:checked={
              () => chosen.includes(name),
              (isChecked) => (chosen = withChecked(services.data ?? [], chosen, name, isChecked))
            }
          />{name}
        </label>
      {/each}
    </fieldset>
    <label class="row"><input type="checkbox" bind:checked={hasDashboards} />Dashboards about these services</label>
    <label class="row"><input type="checkbox" bind:checked={removesSecrets} />Remove tokens, keys and passwords</label>
    {#if removesSecrets}
      <input
        class="input mono"
        placeholder="Also remove matches of a regular expression, such as \S+@\S+"
        aria-label="Also remove"
        bind:value={expression}
      />
    {/if}
    {#if fault || services.error}<p class="level-error" role="alert">{fault || services.error?.message}</p>{/if}
    <p class="row">
      <span class="gap"></span>
      <button class="button" type="button" onclick={close}>Cancel</button>
      <button class="button primary" disabled={isSaving}>{isSaving ? 'Saving…' : 'Save file'}</button>
    </p>
  </form>
</Dialog>

<style>
  form {
    display: grid;
    gap: 10px;
    padding: 16px;
  }
  fieldset {
    max-height: 200px;
    overflow: auto;
    gap: 4px 16px;
    padding: 8px;
    border: 1px solid var(--line);
    border-radius: var(--round);
  }
</style>
