<!-- Colours by thresholds, and texts instead of values. -->
<script lang="ts">
  import { stepsOf, type FieldSettings, type Mapping, type Panel, type Threshold } from '../model'
  import ColourField from './ColourField.svelte'

  let { panel = $bindable() }: { panel: Panel } = $props()

  const MODES: Record<string, string> = {
    thresholds: 'by thresholds',
    'palette-classic': 'by series',
    fixed: 'single colour',
    'continuous-GrYlRd': 'green to red',
    'continuous-BlYlRd': 'blue to red',
    'continuous-blues': 'shades of blue',
  }

  const defaults = $derived(panel.fieldConfig?.defaults ?? {})
  const steps = $derived<Threshold[]>(
    stepsOf(defaults) ?? [
      { value: null, color: 'green' },
      { value: 80, color: 'red' },
    ],
  )
  const mode = $derived(defaults.color?.mode ?? (panel.type === 'timeseries' ? 'palette-classic' : 'thresholds'))

  interface Row {
    value: string
    text: string
    color: string
  }
  /** Mappings of single values; others stay as they are. */
  const rows = $derived(
    (defaults.mappings ?? []).flatMap((one): Row[] =>
      one.type === 'value'
        ? Object.entries(one.options ?? {}).map(([value, result]) => {
            const { text = '', color = '' } = result as { text?: string; color?: string }
            return { value, text, color }
          })
        : [],
    ),
  )

  const set = (changes: Partial<FieldSettings>) =>
    (panel.fieldConfig = { ...panel.fieldConfig, defaults: { ...defaults, ...changes } })

  function setSteps(next: Threshold[]): void {
    const [first, ...rest] = next
    const sorted = rest.toSorted((a, b) => Number(a.value) - Number(b.value))
    set({ thresholds: { mode: defaults.thresholds?.mode ?? 'absolute', steps: first ? [first, ...sorted] : [] } })
  }
  const setStep = (at: number, changes: Partial<Threshold>) =>
    setSteps(steps.map((step, place) => (place === at ? { ...step, ...changes } : step)))

  function setRows(next: Row[]): void {
    const others = (defaults.mappings ?? []).filter((one) => one.type !== 'value')
    const options = Object.fromEntries(
      next.map(({ value, text, color }, index) => [value, { text, ...(color && { color }), index }]),
    )
    const own: Mapping[] = next.length > 0 ? [{ type: 'value', options }] : []
    set({ mappings: [...own, ...others] })
  }
  const setRow = (at: number, changes: Partial<Row>) =>
    setRows(rows.map((row, place) => (place === at ? { ...row, ...changes } : row)))
</script>

<div class="values">
  <label>
    Colours <select
      class="input"
      value={mode}
      onchange={(event) => set({ color: { ...defaults.color, mode: event.currentTarget.value } })}
    >
      {#each Object.entries(MODES) as [name, title] (name)}<option value={name}>{title}</option>{/each}
      {#if !MODES[mode]}<option value={mode}>{mode}</option>{/if}
    </select>
  </label>
  {#if mode === 'fixed'}
    <ColourField
      label="Colour of all values"
      value={defaults.color?.fixedColor}
      choose={(fixedColor) => set({ color: { mode: 'fixed', fixedColor } })}
    />
  {/if}
  <h3>Thresholds</h3>
  {#each steps as step, at (at)}
    <div class="row">
      <ColourField label="Colour {at + 1}" value={step.color} choose={(color) => setStep(at, { color })} />
      {#if at === 0}<span class="dim">base</span>
      {:else}
        from
        <input
          class="input"
          type="number"
          step="any"
          aria-label="Threshold {at}"
          value={step.value}
          onchange={(event) => setStep(at, { value: Number(event.currentTarget.value) })}
        />
        <button class="button small" onclick={() => setSteps(steps.filter((_, place) => place !== at))}>Remove</button>
      {/if}
    </div>
  {/each}
  <div class="row">
    <button
      class="button small"
      onclick={() => setSteps([...steps, { value: Number(steps.at(-1)?.value ?? 0) + 10, color: 'red' }])}
    >
      Add a threshold
    </button>
    <label class="check">
      <input
        type="checkbox"
        checked={defaults.thresholds?.mode === 'percentage'}
        onchange={(event) =>
          set({ thresholds: { steps, mode: event.currentTarget.checked ? 'percentage' : 'absolute' } })}
      /> in percent of the scale
    </label>
  </div>
  <h3>Value mappings</h3>
  {#each rows as row, at (at)}
    <div class="row">
      <input
        class="input short"
        aria-label="Value {at + 1}"
        value={row.value}
        onchange={(event) => setRow(at, { value: event.currentTarget.value })}
      />
      →
      <input
        class="input short"
        aria-label="Text {at + 1}"
        value={row.text}
        onchange={(event) => setRow(at, { text: event.currentTarget.value })}
      />
      <ColourField label="Colour of text {at + 1}" value={row.color} choose={(color) => setRow(at, { color })} />
      <button class="button small" onclick={() => setRows(rows.filter((_, place) => place !== at))}>Remove</button>
    </div>
  {/each}
  <button class="button small" onclick={() => setRows([...rows, { value: String(rows.length), text: '', color: '' }])}>
    Add a mapping
  </button>
  <label>
    Text for no value <input
      class="input"
      placeholder="No data"
      value={defaults.noValue ?? ''}
      onchange={(event) => set({ noValue: event.currentTarget.value })}
    />
  </label>
</div>

<style>
  .values {
    display: grid;
    gap: 8px;
  }
  .values > .button {
    justify-self: start;
  }
  input[type='number'] {
    width: 110px;
  }
  .short {
    width: 84px;
  }
  .check {
    display: flex !important;
    align-items: center;
    gap: 4px;
  }
</style>
