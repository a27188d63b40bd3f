<!-- Queries of a panel with their legends. -->
<script lang="ts">
  import Editor from '../../../components/Editor.svelte'
  import type { Panel, Target } from '../model'

  let { panel = $bindable(), run }: { panel: Panel; run: () => void } = $props()

  const SOURCES = { prometheus: 'Metrics', loki: 'Logs', tempo: 'Traces' } as const
  type Source = keyof typeof SOURCES
  const LANGUAGES = { prometheus: 'promql', loki: 'logql', tempo: 'traceql' } as const
  const FORMATS = { time_series: 'Time series', table: 'Table', heatmap: 'Heatmap buckets' }

  const typeOf = (source: Panel['datasource']): Source | undefined =>
    typeof source === 'object' ? (Object.keys(SOURCES) as Source[]).find((name) => source?.type === name) : undefined
  const sourceOf = (target: Target): Source => typeOf(target.datasource) ?? typeOf(panel.datasource) ?? 'prometheus'
  const textOf = (target: Target) => target.expr ?? target.query ?? ''

  function setSource(target: Target, type: string): void {
    const text = textOf(target)
    target.datasource = { type }
    if (type === 'tempo') target.query = text
    else target.expr = text
    // Queries of several signals stand side by side, so each names its own.
    panel.datasource = panel.targets?.length === 1 ? { type } : { type: 'mixed', uid: '-- Mixed --' }
  }

  function setQuery(target: Target, value: string): void {
    if (sourceOf(target) === 'tempo') target.query = value
    else target.expr = value
  }

  function add(): void {
    const targets = panel.targets ?? []
    const refId = Array.from('ABCDEFGHIJKLMNOPQRSTUVWXYZ').find((id) => !targets.some((one) => one.refId === id)) ?? 'Z'
    panel.targets = [...targets, { refId, expr: '', datasource: { type: sourceOf(targets.at(-1) ?? {}) } }]
  }

  const remove = (target: Target) => (panel.targets = (panel.targets ?? []).filter((one) => one !== target))
</script>

<div class="queries">
  {#each panel.targets ?? [] as target (target)}
    {@const source = sourceOf(target)}
    <fieldset>
      <div class="row">
        <b>{target.refId}</b>
        <select
          class="input"
          aria-label="Signal of {target.refId}"
          value={source}
          onchange={(event) => setSource(target, event.currentTarget.value)}
        >
          {#each Object.entries(SOURCES) as [type, title] (type)}<option value={type}>{title}</option>{/each}
        </select>
        <span class="gap"></span>
        <button class="button small" aria-pressed={target.hide === true} onclick={() => (target.hide = !target.hide)}>
          {target.hide ? 'Hidden' : 'Hide'}
        </button>
        <button class="button small" onclick={() => remove(target)}>Remove</button>
      </div>
      {#key source}<Editor
          bind:value={() => textOf(target), (value) => setQuery(target, value)}
          language={LANGUAGES[source]}
          label="Query {target.refId}"
          onrun={run}
        />{/key}
      <div class="row">
        <input
          class="input wide"
          placeholder="Legend: &#123;&#123;label&#125;&#125;"
          aria-label="Legend of {target.refId}"
          bind:value={target.legendFormat}
        />
        <select class="input" aria-label="Format of {target.refId}" bind:value={target.format}>
          {#each Object.entries(FORMATS) as [format, title] (format)}<option value={format}>{title}</option>{/each}
          {#if !(target.format && target.format in FORMATS)}<option value={target.format}>Series over time</option>{/if}
        </select>
        <label class="check">
          <input
            type="checkbox"
            checked={target.instant === true}
            onchange={(event) => (target.instant = event.currentTarget.checked)}
          /> Instant
        </label>
      </div>
    </fieldset>
  {/each}
  <button class="button small" onclick={add}>Add query</button>
  <div class="row">
    <label>
      Min interval <input class="input" placeholder="auto" bind:value={panel.interval} aria-label="Min interval" />
    </label>
    <label>
      Relative time <input class="input" placeholder="24h" bind:value={panel.timeFrom} aria-label="Relative time" />
    </label>
    <label>
      Time shift <input class="input" placeholder="1d" bind:value={panel.timeShift} aria-label="Time shift" />
    </label>
  </div>
</div>

<style>
  .queries {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 12px;
  }
  fieldset {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 6px;
    min-width: 0;
    padding: 8px;
    border: 1px solid var(--line);
    border-radius: 6px;
  }
  .queries > .button {
    justify-self: start;
  }
  .wide {
    flex: 1;
    min-width: 100px;
  }
  .row {
    flex-wrap: wrap;
  }
  .row .input {
    max-width: 170px;
  }
  .check {
    display: flex !important;
    align-items: center;
    gap: 4px;
    white-space: nowrap;
  }
</style>
