<!-- Edits an ingest rule in a form or as YAML. Dropped data cannot be restored, so Save appears only after a preview of the same text. -->
<script lang="ts">
  import { addIngestRule, previewIngestRule, replaceIngestRule } from '../../api/ingestRules'
  import { Mutation } from '../../api/mutation.svelte'
  import { query as ask } from '../../api/query.svelte'
  import { session } from '../../api/session.svelte'
  import Dialog from '../../components/Dialog.svelte'
  import ErrorBox from '../../components/ErrorBox.svelte'
  import Waiting from '../../components/Waiting.svelte'
  import { notice } from '../../state/notice.svelte'
  import { loadPart } from '../../state/parts'
  import RulePreview from './RulePreview.svelte'

  interface Props {
    initial: string
    /** The rule to replace, and the version of the list from which its text came. */
    stored?: { name: string; version: number } | undefined
    previewsAtOnce?: boolean
    close: (isSaved: boolean) => void
  }
  let { initial, stored, previewsAtOnce = false, close }: Props = $props()

  // svelte-ignore state_referenced_locally
  let text = $state(initial)
  // svelte-ignore state_referenced_locally
  let isPreviewed = $state(previewsAtOnce)
  let isYaml = $state(false)

  const title = $derived(stored ? `Edit ingest rule ${stored.name}` : 'New ingest rule')
  const preview = ask((signal) => (isPreviewed ? previewIngestRule(text, signal) : undefined))
  const collides = $derived(Boolean(preview.data?.collisions.series))
  const isHarmful = $derived(collides || Boolean(preview.data?.dependents.affected_queries))
  // A server that is too busy for a preview may need the rule most.
  const canSave = $derived(session.canChangeIngestRules && isPreviewed && !preview.loading)
  const saving = new Mutation()

  function edit(next: string): void {
    text = next
    isPreviewed = false
    saving.error = ''
  }

  function runPreview(): void {
    isPreviewed = true
    preview.again()
  }

  async function save(): Promise<void> {
    await (stored ? replaceIngestRule(stored.name, text, stored.version, collides) : addIngestRule(text, collides))
    notice.show('The ingest rule is saved.')
    close(true)
  }
</script>

<Dialog label={title} wide top isChanged={text !== initial} close={() => close(false)}>
  <div class="vstack">
    <div class="row">
      <h2 class="gap">{title}</h2>
      <div class="choices">
        <button class="button" aria-pressed={!isYaml} onclick={() => (isYaml = false)}>Form</button>
        <button class="button" aria-pressed={isYaml} onclick={() => (isYaml = true)}>YAML</button>
      </div>
    </div>
    {#if isYaml}
      <textarea
        class="input mono"
        aria-label="Rule as YAML"
        rows="8"
        spellcheck="false"
        autocapitalize="off"
        bind:value={() => text, edit}></textarea>
    {:else}
      {#await loadPart(() => import('./IngestRuleForm.svelte')) then part}
        {#if part}<part.default {text} {edit} />{/if}
      {/await}
    {/if}
    <p class="dim">
      The rule applies only to new data. Data that the rule removes cannot be restored.
      {#if stored}The preview reads stored data, so it does not include data that this rule has already removed.{/if}
      {#if !session.canChangeIngestRules}Only an admin with access to all data can save the rule.{/if}
    </p>
    <Waiting query={preview} />
    {#if preview.loading}<p class="dim">Applying the rule to a copy of the last 24 hours…</p>
    {:else if preview.error}<ErrorBox error={preview.error} />
    {:else if preview.data}<RulePreview preview={preview.data} />{/if}
    <div class="row wrap actions">
      {#if saving.error}<p class="level-error" role="alert">{saving.error}</p>{/if}
      <button class="button" onclick={() => close(false)}>Cancel</button>
      {#if canSave}
        <button
          class={['button', { primary: preview.data && !isHarmful }]}
          disabled={saving.isRunning}
          onclick={() => saving.run(save)}
        >
          {!preview.data ? 'Save without a preview' : isHarmful ? 'Save anyway' : 'Save'}
        </button>
      {/if}
      {#if !preview.data}<button class="button primary" disabled={preview.loading} onclick={runPreview}>
          Preview
        </button>{/if}
    </div>
  </div>
</Dialog>

<style>
  .vstack {
    grid-template-columns: minmax(0, 1fr);
    gap: 8px;
    padding: 16px 20px 0;
  }
  .actions {
    position: sticky;
    bottom: 0;
    justify-content: end;
    padding: 10px 0 14px;
    background: var(--card);
  }
  .actions p {
    width: 100%;
  }
  textarea {
    resize: vertical;
  }
</style>
