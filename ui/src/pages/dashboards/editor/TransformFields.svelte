<!-- Steps that change the rows and columns of the answers, in their order. -->
<script lang="ts">
  import type { Panel, Transformation } from '../model'
  import { TRANSFORMATION_TITLES } from '../transform'

  let { panel = $bindable() }: { panel: Panel } = $props()

  let fault = $state('')
  const steps = $derived(panel.transformations ?? [])
  const set = (next: Transformation[]) => (panel.transformations = next)

  function setOptions(at: number, text: string): void {
    try {
      const options = JSON.parse(text || '{}') as Record<string, unknown>
      set(steps.map((step, place) => (place === at ? { ...step, options } : step)))
      fault = ''
    } catch (error) {
      fault = `The JSON is invalid: ${error instanceof Error ? error.message : String(error)}`
    }
  }

  function move(at: number): void {
    const next = [...steps]
    const [step] = next.splice(at, 1)
    if (step) next.splice(at - 1, 0, step)
    set(next)
  }
</script>

<div class="steps">
  {#each steps as step, at (at)}
    <fieldset>
      <div class="row">
        <b>{TRANSFORMATION_TITLES[step.id] ?? step.id}</b>
        <span class="gap"></span>
        {#if at > 0}<button class="button small" onclick={() => move(at)}>Move up</button>{/if}
        <button
          class="button small"
          aria-pressed={step.disabled === true}
          onclick={() => set(steps.map((one, place) => (place === at ? { ...one, disabled: !one.disabled } : one)))}
        >
          {step.disabled ? 'Off' : 'On'}
        </button>
        <button class="button small" onclick={() => set(steps.filter((_, place) => place !== at))}>Remove</button>
      </div>
      <textarea
        class="input mono"
        rows="4"
        aria-label="Options of transformation {at + 1}"
        value={JSON.stringify(step.options ?? {}, null, 1)}
        onchange={(event) => setOptions(at, event.currentTarget.value)}></textarea>
    </fieldset>
  {:else}<p class="dim">This panel has no transformations.</p>{/each}
  {#if fault}<p class="level-error" role="alert">{fault}</p>{/if}
  <select
    class="input"
    aria-label="Add a transformation"
    value=""
    onchange={(event) => {
      set([...steps, { id: event.currentTarget.value, options: {} }])
      event.currentTarget.value = ''
    }}
  >
    <option value="">Add a transformation …</option>
    {#each Object.entries(TRANSFORMATION_TITLES) as [id, title] (id)}<option value={id}>{title}</option>{/each}
  </select>
</div>

<style>
  .steps {
    display: grid;
    gap: 10px;
  }
  fieldset {
    display: grid;
    gap: 6px;
    min-width: 0;
    padding: 8px;
    border: 1px solid var(--line);
    border-radius: 6px;
  }
</style>
