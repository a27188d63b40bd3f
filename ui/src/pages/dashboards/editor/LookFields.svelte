<!-- How a panel is drawn: its kind, unit, scale, lines and legend. -->
<script lang="ts">
  import { query as ask } from '../../../api/query.svelte'
  import { parseLeniently } from '../../../api/syntax'
  import { LANGUAGES } from '../../../language/resource'
  import { calculationTitle, COMMON_CALCULATIONS } from '../calculations'
  import { targetText, variablesOf, type Dashboard, type FieldSettings, type Panel, type Target } from '../model'
  import { PANEL_KINDS } from '../panels/kinds'
  import { countsPerStep } from '../queryPanel'
  import { UNIT_NAMES } from '../unitNames'
  import { signalOf } from '../variables'

  let { panel = $bindable(), dashboard }: { panel: Panel; dashboard: Dashboard } = $props()

  type Custom = NonNullable<FieldSettings['custom']>
  interface Legend {
    showLegend?: boolean
    displayMode?: string
    placement?: string
    calcs?: string[]
  }
  interface Reduce {
    calcs?: string[]
  }

  const isChart = $derived(panel.type === 'timeseries')
  const isSingle = $derived(['stat', 'gauge', 'bargauge', 'piechart'].includes(panel.type))
  const defaults = $derived(panel.fieldConfig?.defaults ?? {})
  const custom = $derived(defaults.custom ?? {})
  const legend = $derived((panel.options?.legend ?? {}) as Legend)
  const calculation = $derived((panel.options?.reduceOptions as Reduce | undefined)?.calcs?.[0] ?? 'lastNotNull')

  const set = (changes: Partial<FieldSettings>) =>
    (panel.fieldConfig = { ...panel.fieldConfig, defaults: { ...defaults, ...changes } })
  const setCustom = (changes: Custom) => set({ custom: { ...custom, ...changes } })
  const setOption = (name: string, value: unknown) => (panel.options = { ...panel.options, [name]: value })
  const setLegend = (changes: Legend) => setOption('legend', { ...legend, ...changes })
  const numberOf = (text: string) => (text.trim() === '' || Number.isNaN(Number(text)) ? null : Number(text))

  const languageOf = (target: Target) => LANGUAGES[signalOf(dashboard, target.datasource, panel.datasource)]
  const trees = ask(
    () => panel.targets && Promise.all(panel.targets.map((one) => parseLeniently(targetText(one), languageOf(one)))),
  )

  function setType(type: string): void {
    panel.type = type
    const isCount = trees.data?.every(countsPerStep)
    if (isSingle && isCount && !panel.options?.reduceOptions) setOption('reduceOptions', { calcs: ['sum'] })
  }

  const toggleCalculation = (name: string) => {
    const calcs = legend.calcs ?? []
    setLegend({ calcs: calcs.includes(name) ? calcs.filter((one) => one !== name) : [...calcs, name] })
  }
</script>

<div class="look">
  <label>
    Type <select class="input" bind:value={() => panel.type, setType}>
      {#each PANEL_KINDS as [type, { title }] (type)}
        {#if title}<option value={type}>{title}</option>{/if}
      {/each}
      {#if !PANEL_KINDS.get(panel.type)?.title}<option value={panel.type}>{panel.type}</option>{/if}
    </select>
  </label>
  <label>
    Unit <input
      class="input"
      list="units"
      value={defaults.unit ?? ''}
      onchange={(event) => set({ unit: event.currentTarget.value })}
    />
    <datalist id="units">
      {#each Object.entries(UNIT_NAMES) as [unit, name] (unit)}<option value={unit}>{name}</option>{/each}
    </datalist>
  </label>
  {#each [['Min', 'min'], ['Max', 'max'], ['Decimals', 'decimals']] as const as [title, name] (name)}
    <label>
      {title}
      <input
        class="input"
        inputmode="decimal"
        placeholder="auto"
        value={defaults[name] ?? ''}
        onchange={(event) => set({ [name]: numberOf(event.currentTarget.value) })}
      />
    </label>
  {/each}
  {#if panel.type === 'timeseries' && panel.targets?.every((target) => languageOf(target) === 'promql')}
    <label>
      Each step shows
      <select
        class="input"
        bind:value={() => panel.trefoilValue ?? '', (kind) => (panel.trefoilValue = kind || undefined)}
      >
        <option value="">its last value</option>
        <option value="min">its minimum</option>
        <option value="max">its maximum</option>
      </select>
    </label>
  {/if}
  {#if isSingle}
    <label>
      Value <select
        class="input"
        value={calculation}
        onchange={(event) =>
          setOption('reduceOptions', {
            ...(panel.options?.reduceOptions as Reduce | undefined),
            calcs: [event.currentTarget.value],
          })}
      >
        {#each COMMON_CALCULATIONS as name (name)}<option value={name}>{calculationTitle(name)}</option>{/each}
      </select>
    </label>
  {/if}
  {#if panel.type === 'stat'}
    <label>
      Colour <select
        class="input"
        value={panel.options?.colorMode ?? 'value'}
        onchange={(event) => setOption('colorMode', event.currentTarget.value)}
      >
        <option value="value">value</option><option value="background">background</option>
        <option value="none">none</option>
      </select>
    </label>
    <label>
      Sparkline <select
        class="input"
        value={panel.options?.graphMode ?? 'area'}
        onchange={(event) => setOption('graphMode', event.currentTarget.value)}
      >
        <option value="area">below the number</option><option value="none">none</option>
      </select>
    </label>
  {/if}
  {#if isChart}
    <label>
      Style <select
        class="input"
        value={custom.drawStyle ?? 'line'}
        onchange={(event) => setCustom({ drawStyle: event.currentTarget.value })}
      >
        <option value="line">Lines</option><option value="bars">Bars</option><option value="points">Points</option>
      </select>
    </label>
    <label>
      Stacked <select
        class="input"
        value={custom.stacking?.mode ?? 'none'}
        onchange={(event) => setCustom({ stacking: { mode: event.currentTarget.value } })}
      >
        <option value="none">no</option><option value="normal">yes</option><option value="percent">100 %</option>
      </select>
    </label>
    <label>
      Fill opacity <input
        type="range"
        min="0"
        max="100"
        step="10"
        value={custom.fillOpacity ?? 0}
        onchange={(event) => setCustom({ fillOpacity: Number(event.currentTarget.value) })}
      />
    </label>
    <label>
      Line width <input
        type="range"
        min="1"
        max="6"
        value={custom.lineWidth ?? 1}
        onchange={(event) => setCustom({ lineWidth: Number(event.currentTarget.value) })}
      />
    </label>
    <label>
      Scale <select
        class="input"
        value={custom.scaleDistribution?.type ?? 'linear'}
        onchange={(event) => setCustom({ scaleDistribution: { type: event.currentTarget.value } })}
      >
        <option value="linear">linear</option><option value="log">logarithmic</option>
      </select>
    </label>
    <label>
      Thresholds <select
        class="input"
        value={custom.thresholdsStyle?.mode ?? 'off'}
        onchange={(event) => setCustom({ thresholdsStyle: { mode: event.currentTarget.value } })}
      >
        <option value="off">off</option><option value="line">as lines</option>
      </select>
    </label>
    <fieldset>
      <legend>Legend</legend>
      <select
        class="input"
        aria-label="Legend placement"
        value={legend.showLegend === false ? 'none' : (legend.placement ?? 'bottom')}
        onchange={(event) => {
          const { value } = event.currentTarget
          setLegend(value === 'none' ? { showLegend: false } : { showLegend: true, placement: value })
        }}
      >
        <option value="bottom">bottom</option><option value="right">right</option><option value="none">none</option>
      </select>
      <label class="check">
        <input
          type="checkbox"
          checked={legend.displayMode === 'table'}
          onchange={(event) => setLegend({ displayMode: event.currentTarget.checked ? 'table' : 'list' })}
        /> as a table
      </label>
      {#each COMMON_CALCULATIONS as name (name)}
        <label class="check">
          <input
            type="checkbox"
            checked={legend.calcs?.includes(name) ?? false}
            onchange={() => toggleCalculation(name)}
          />
          {calculationTitle(name)}
        </label>
      {/each}
    </fieldset>
  {/if}
  <label>
    Repeat for <select
      class="input"
      value={panel.repeat ?? ''}
      onchange={(event) => (panel.repeat = event.currentTarget.value || undefined)}
    >
      <option value="">nothing</option>
      {#each variablesOf(dashboard) as { name }, at (at)}<option value={name}>{name}</option>{/each}
    </select>
  </label>
  <label class="all">Description <textarea class="input" rows="2" bind:value={panel.description}></textarea></label>
</div>

<style>
  .look {
    display: grid;
    grid-template-columns: 1fr 1fr;
    gap: 10px;
  }
  fieldset,
  .all {
    grid-column: 1 / -1;
  }
  fieldset {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 4px 14px;
    padding: 8px;
    border: 1px solid var(--line);
    border-radius: 6px;
  }
  .check {
    display: flex !important;
    align-items: center;
    gap: 4px;
  }
</style>
