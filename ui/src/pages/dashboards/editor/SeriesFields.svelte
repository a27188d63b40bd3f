<!-- Settings of single series or columns, found by their names. -->
<script lang="ts">
  import type { Override, Panel } from '../model'
  import ColourField from './ColourField.svelte'

  let { panel = $bindable() }: { panel: Panel } = $props()

  const overrides = $derived(panel.fieldConfig?.overrides ?? [])
  const set = (next: Override[]) => (panel.fieldConfig = { defaults: {}, ...panel.fieldConfig, overrides: next })
  const update = (at: number, next: Override) => set(overrides.map((one, place) => (place === at ? next : one)))

  const valueOf = (one: Override, id: string): unknown => one.properties.find((property) => property.id === id)?.value
  function setProperty(at: number, id: string, value: unknown): void {
    const one = overrides[at]
    if (!one) return
    const others = one.properties.filter((property) => property.id !== id)
    update(at, { ...one, properties: value === undefined || value === '' ? others : [...others, { id, value }] })
  }
  const isNamed = (one: Override) => ['byName', 'byRegexp'].includes(one.matcher.id)
  /** Properties that have a field here. */
  const KNOWN = ['color', 'unit', 'displayName', 'custom.axisPlacement', 'custom.hideFrom', 'custom.transform']
</script>

<div class="series">
  {#each overrides as one, at (at)}
    <fieldset>
      <div class="row">
        {#if isNamed(one)}
          <input
            class="input wide"
            aria-label="Name of series {at + 1}"
            placeholder="name or /regex/"
            value={String(one.matcher.options ?? '')}
            onchange={(event) => {
              const options = event.currentTarget.value
              update(at, { ...one, matcher: { id: /^\/.*\/$/.test(options) ? 'byRegexp' : 'byName', options } })
            }}
          />
        {:else}<span class="wide dim">{one.matcher.id} {JSON.stringify(one.matcher.options ?? '')}</span>{/if}
        <button class="button small" onclick={() => set(overrides.filter((_, place) => place !== at))}>Remove</button>
      </div>
      <div class="row">
        <ColourField
          label="Colour of series {at + 1}"
          value={(valueOf(one, 'color') as { fixedColor?: string } | undefined)?.fixedColor}
          choose={(fixedColor) => setProperty(at, 'color', fixedColor && { mode: 'fixed', fixedColor })}
        />
        <input
          class="input short"
          placeholder="Unit"
          aria-label="Unit of series {at + 1}"
          value={String(valueOf(one, 'unit') ?? '')}
          onchange={(event) => setProperty(at, 'unit', event.currentTarget.value)}
        />
        <input
          class="input short"
          placeholder="Title"
          aria-label="Title of series {at + 1}"
          value={String(valueOf(one, 'displayName') ?? '')}
          onchange={(event) => setProperty(at, 'displayName', event.currentTarget.value)}
        />
      </div>
      <div class="row">
        <label class="check">
          <input
            type="checkbox"
            checked={valueOf(one, 'custom.transform') === 'negative-Y'}
            onchange={(event) => setProperty(at, 'custom.transform', event.currentTarget.checked ? 'negative-Y' : '')}
          /> negative Y
        </label>
        <label class="check">
          <input
            type="checkbox"
            checked={(valueOf(one, 'custom.hideFrom') as { viz?: boolean } | undefined)?.viz === true}
            onchange={(event) =>
              setProperty(at, 'custom.hideFrom', event.currentTarget.checked ? { viz: true, legend: true } : '')}
          /> hidden
        </label>
        {#if one.properties.some(({ id }) => !KNOWN.includes(id))}
          <span class="dim">
            and {one.properties
              .filter(({ id }) => !KNOWN.includes(id))
              .map(({ id }) => id)
              .join(', ')}
          </span>
        {/if}
      </div>
    </fieldset>
  {:else}<p class="dim">This panel has no series overrides.</p>{/each}
  <button
    class="button small"
    onclick={() => set([...overrides, { matcher: { id: 'byName', options: '' }, properties: [] }])}
  >
    Add a series override
  </button>
</div>

<style>
  .series {
    display: grid;
    gap: 10px;
  }
  .series > .button {
    justify-self: start;
  }
  fieldset {
    display: grid;
    gap: 6px;
    min-width: 0;
    padding: 8px;
    border: 1px solid var(--line);
    border-radius: 6px;
  }
  .wide {
    flex: 1;
    min-width: 0;
  }
  .short {
    width: 100px;
  }
  .check {
    display: flex !important;
    align-items: center;
    gap: 4px;
  }
</style>
