<!-- Queries of a panel with their legends. -->
<script lang="ts">
  import { showParseError } from '../../../api/parsedQuery'
  import { parseLeniently } from '../../../api/syntax'
  import QueryBuilder from '../../../components/builder/QueryBuilder.svelte'
  import Editor from '../../../components/Editor.svelte'
  import type { Language } from '../../../language/joins'
  import { LANGUAGES } from '../../../language/resource'
  import { targetText as textOf, type Dashboard, type Panel, type Target } from '../model'
  import { followQuery, setQueryText, SOURCES } from '../queryPanel'
  import { interpolate, signalOf, type Values } from '../variables'

  interface Props {
    panel: Panel
    dashboard: Dashboard
    values: Values
    run: () => void
    /** Resolves when the title, unit and legends have followed all changes in the builders, in their order. */
    following: Promise<void> | undefined
  }
  let { panel = $bindable(), dashboard, values, run, following = $bindable() }: Props = $props()

  const FORMATS = { time_series: 'Time series', table: 'Table', heatmap: 'Heatmap buckets' }

  const languageOf = (target: Target) => LANGUAGES[signalOf(dashboard, target.datasource, panel.datasource)]
  const variables = $derived({
    list: [...values.values()]
      .filter(({ variable, builtIn }) => !builtIn && !['adhoc', 'datasource', 'interval'].includes(variable.type))
      .map(({ variable }) => ({ name: variable.name, isMulti: Boolean(variable.multi || variable.includeAll) })),
    fill: (text: string) => interpolate(text, values),
  })

  function build(target: Target, text: string, language: Language): void {
    const before = { text: textOf(target), language: languageOf(target) }
    if (language !== before.language) {
      // Queries of several signals stand side by side, so each names its own.
      for (const other of panel.targets ?? []) other.datasource ??= panel.datasource
      target.datasource = { type: SOURCES[language] }
      panel.datasource =
        panel.targets?.length === 1 ? { type: SOURCES[language] } : { type: 'mixed', uid: '-- Mixed --' }
    }
    setQueryText(target, { text, language })
    const edited = panel
    following = Promise.all([
      parseLeniently(before.text, before.language),
      parseLeniently(text, language),
      following,
    ]).then(([old, next]) => followQuery(edited, target, old, next), showParseError)
    coverRange(target)
  }

  /** Gives an instant LogQL query the window `$__auto`. The builder's `$__interval` would count only the last step. */
  function coverRange(target: Target): void {
    if (target.instant && languageOf(target) === 'logql')
      setQueryText(target, { text: textOf(target).replaceAll('[$__interval]', '[$__auto]'), language: 'logql' })
  }

  function add(): void {
    const targets = panel.targets ?? []
    const refId = Array.from('ABCDEFGHIJKLMNOPQRSTUVWXYZ').find((id) => !targets.some((one) => one.refId === id)) ?? 'Z'
    panel.targets = [...targets, { refId, expr: '', datasource: { type: SOURCES[languageOf(targets.at(-1) ?? {})] } }]
  }

  const remove = (target: Target) => (panel.targets = (panel.targets ?? []).filter((one) => one !== target))
</script>

<div class="queries">
  {#each panel.targets ?? [] as target (target)}
    {@const language = languageOf(target)}
    <fieldset>
      <div class="row">
        <b>{target.refId}</b>
        <span class="gap"></span>
        <button class="button small" aria-pressed={target.hide === true} onclick={() => (target.hide = !target.hide)}>
          {target.hide ? 'Hidden' : 'Hide'}
        </button>
        <button class="button small" onclick={() => remove(target)}>Remove</button>
      </div>
      <QueryBuilder
        text={textOf(target)}
        {language}
        label="Builder {target.refId}"
        choosesSignal
        {variables}
        change={(text, next) => build(target, text, next)}
      />
      {#key language}<Editor
          bind:value={() => textOf(target), (text) => setQueryText(target, { text, language })}
          {language}
          hint="The query appears here, and can be edited."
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
            onchange={(event) => {
              target.instant = event.currentTarget.checked
              coverRange(target)
            }}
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
