<!-- Edits a panel beside its preview. The rest of a panel's JSON can be edited as text and stays untouched otherwise. -->
<script lang="ts">
  import Dialog from '../../components/Dialog.svelte'
  import { route } from '../../state/route.svelte'
  import LookFields from './editor/LookFields.svelte'
  import QueryFields from './editor/QueryFields.svelte'
  import SeriesFields from './editor/SeriesFields.svelte'
  import TransformFields from './editor/TransformFields.svelte'
  import ValueFields from './editor/ValueFields.svelte'
  import type { Dashboard, Panel } from './model'
  import { modernized } from './older'
  import PanelBox from './PanelBox.svelte'
  import type { Values } from './variables'

  interface Props {
    dashboard: Dashboard
    panel: Panel
    values: Values
    done: (panel: Panel) => void
    close: () => void
  }
  let { dashboard, panel, values, done, close }: Props = $props()

  const TABS = ['Queries', 'Display', 'Values', 'Series', 'Transformations', 'JSON'] as const
  /** So long after the last key the preview follows. */
  const WAIT_MS = 400

  let tab = $state<(typeof TABS)[number]>('Queries')
  // The dialog works on a copy, which "Apply" hands back.
  // svelte-ignore state_referenced_locally
  let draft = $state(structuredClone(modernized(panel)))
  // svelte-ignore state_referenced_locally
  let shown = $state.raw(modernized(panel))
  let text = $state('')
  let following = $state<Promise<void>>()
  let fault = $state('')
  const isText = $derived(draft.type === 'text')
  // svelte-ignore state_referenced_locally
  const firstJson = JSON.stringify(modernized(panel), null, 2)
  const isChanged = $derived((tab === 'JSON' ? text : JSON.stringify(draft, null, 2)) !== firstJson)

  $effect(() => {
    const next = $state.snapshot(draft) as Panel
    const timer = setTimeout(() => (shown = next), WAIT_MS)
    return () => clearTimeout(timer)
  })

  /** Takes over the text of the JSON; false if it is none. */
  function readText(): boolean {
    if (tab !== 'JSON') return true
    try {
      draft = JSON.parse(text) as Panel
      fault = ''
      return true
    } catch (error) {
      fault = `The JSON is invalid: ${error instanceof Error ? error.message : String(error)}`
      return false
    }
  }

  async function open(next: (typeof TABS)[number]): Promise<void> {
    await following
    if (!readText()) return
    if (next === 'JSON') text = JSON.stringify($state.snapshot(draft), null, 2)
    tab = next
  }

  async function apply(): Promise<void> {
    await following
    if (readText()) done($state.snapshot(draft) as Panel)
  }
</script>

<Dialog label="Panel" {close} {isChanged} full>
  <div class="editor">
    <div class="preview">
      <PanelBox {dashboard} panel={shown} {values} range={route.range} dashboards={[]} events={[]} />
    </div>
    <div class="side">
      <label>Title <input class="input" bind:value={draft.title} /></label>
      <div class="tabs" role="tablist">
        {#each TABS as name (name)}
          <button class="button quiet small" role="tab" aria-selected={tab === name} onclick={() => open(name)}>
            {name}
          </button>
        {/each}
      </div>
      <div class="fields">
        {#if tab === 'JSON'}
          <textarea class="input mono" rows="24" aria-label="JSON of the panel" bind:value={text} onchange={readText}
          ></textarea>
        {:else if tab === 'Queries'}
          {#if isText}
            <label>
              Text, as Markdown
              <textarea
                class="input"
                rows="12"
                value={String(draft.options?.content ?? '')}
                oninput={(event) =>
                  (draft.options = { ...draft.options, content: event.currentTarget.value, mode: 'markdown' })}
              ></textarea>
            </label>
          {:else}<QueryFields
              bind:following
              bind:panel={draft}
              {dashboard}
              {values}
              run={() => (shown = $state.snapshot(draft) as Panel)}
            />{/if}
        {:else if tab === 'Display'}<LookFields bind:panel={draft} {dashboard} />
        {:else if tab === 'Values'}<ValueFields bind:panel={draft} />
        {:else if tab === 'Series'}<SeriesFields bind:panel={draft} />
        {:else}<TransformFields bind:panel={draft} />{/if}
      </div>
      {#if fault}<p class="level-error" role="alert">{fault}</p>{/if}
      <div class="row">
        <span class="gap"></span>
        <button class="button quiet" onclick={close}>Cancel</button>
        <button class="button primary" onclick={apply}>Apply</button>
      </div>
    </div>
  </div>
</Dialog>

<style>
  .editor {
    display: grid;
    grid-template-columns: minmax(0, 1fr) 440px;
    gap: 16px;
    height: 84vh;
    padding: 16px;
  }
  .preview {
    min-height: 0;
    max-height: 560px;
  }
  .side {
    display: flex;
    flex-direction: column;
    gap: 10px;
    min-height: 0;
  }
  .tabs {
    display: flex;
    flex-wrap: wrap;
    gap: 2px;
    border-bottom: 1px solid var(--line);
  }
  .tabs [aria-selected='true'] {
    border-bottom: 2px solid var(--leaf);
    border-radius: 4px 4px 0 0;
    font-weight: 600;
  }
  .fields {
    flex: 1;
    overflow: auto;
    min-height: 0;
  }
  .side :global(label) {
    display: grid;
    gap: 2px;
  }
  textarea {
    width: 100%;
  }
  @media (max-width: 900px) {
    .editor {
      grid-template-columns: minmax(0, 1fr);
      grid-template-rows: 240px 1fr;
    }
  }
</style>
