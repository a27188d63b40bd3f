<!-- The sentence of a rule: its comparison, its threshold with a unit, and what happens without data. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { readQuery } from '../../language/builder/text'
  import type { RuleExpression } from './expression.svelte'
  import { COMPARISONS, scalesOf, valueFormat } from './value'

  let { expression, unit }: { expression: RuleExpression; unit: string } = $props()

  const { parts, threshold, syntax } = $derived(expression)
  const scales = $derived(scalesOf(unit))
  /** A threshold that exists is shown as the expression has it. A new one is typed in the unit that charts usually show. */
  let scale = $derived.by(() => {
    const usual = Object.values(scales)[0] ?? 1
    return untrack(() => threshold) ? 1 : usual
  })
  /** Removes the error of binary fractions: 7 × 0.01 is not 0.07. */
  const scaled = (value: number, factor: number) => (factor === 1 ? value : Number((value * factor).toPrecision(14)))
  const typed = $derived(threshold === undefined ? null : scaled(threshold, 1 / scale))
  const names = $derived(Object.keys(scales))
  const readable = $derived(threshold && names.length > 1 ? valueFormat(unit, threshold)(threshold) : '')
  /** The builder shows the window of all other counts. */
  const countsSpans = $derived(syntax.language === 'traceql' && readQuery(syntax)?.aggregation === 'count')
  const fires = $derived(parts?.firesWithoutData ?? null)

  let isTyped = false

  function change(value: number | null | undefined, nextScale: number): void {
    isTyped = true
    scale = nextScale
    expression.compare({ threshold: typeof value === 'number' ? scaled(value, nextScale) : undefined })
  }

  /** A unit completes a number that was just typed. It only converts the threshold that the rule already has. */
  function chooseUnit(nextScale: number): void {
    if (isTyped) change(typed, nextScale)
    else scale = nextScale
  }
</script>

<div class="row wrap">
  Fire when the value is
  <select
    class="input"
    aria-label="Comparison"
    bind:value={() => expression.operator, (operator) => expression.compare({ operator })}
  >
    {#each Object.entries(COMPARISONS) as [value, words] (value)}<option {value}>{words}</option>{/each}
  </select>
  <span class="row">
    <input
      class="input"
      type="number"
      step="any"
      aria-label="Threshold"
      placeholder="threshold"
      disabled={!parts}
      required={Boolean(parts?.comparison)}
      bind:value={() => typed, (value) => change(value, scale)}
    />
    {#if names.length > 1}
      <select class="input" aria-label="Unit" bind:value={() => scale, chooseUnit}>
        {#each Object.entries(scales) as [name, value] (name)}<option {value}>{name}</option>{/each}
      </select>
    {:else}{countsSpans ? 'spans in 5 minutes' : names[0]}{/if}
    {#if readable && !readable.startsWith(`${typed} `)}<span class="dim">= {readable}</span>{/if}
  </span>
  <span class="gap"></span>
  <label class="row">
    Without data
    {#if fires === null}
      <select class="input" disabled>
        <option>{parts?.testsAbsence ? 'as the query says' : 'do not fire'}</option>
      </select>
    {:else}
      <select class="input" bind:value={() => expression.choice ?? fires, (choice) => expression.compare({ choice })}>
        <option value={true}>fire</option>
        <option value={false}>{parts?.testsAbsence ? 'as the query says' : 'do not fire'}</option>
      </select>
    {/if}
  </label>
</div>
{#if !fires && parts?.testsAbsence}
  <p class="dim">The query itself asks whether data is absent, so missing data makes that condition true.</p>
{:else if fires === null && parts?.readsRows}
  <p class="dim">
    Without data this rule does not fire. To choose, write the threshold after <code>traceql(…)</code> or
    <code>logql(…)</code>.
  </p>
{:else if fires === null && parts}
  <p class="dim">The query reads no series, so it cannot lack data.</p>
{:else if fires && parts?.inputs}
  <p class="dim">The rule also fires while <code>{parts.inputs}</code> has no series at all.</p>
{:else if fires && parts?.isGrouped}
  <p class="dim">
    A series that falls silent fires for an hour, and is then forgotten. If all are silent, the rule keeps firing.
  </p>
{/if}
{#if parts && !parts.isFiltered}
  <p class="level-warn">Without a threshold the rule fires as long as there is any value.</p>
{:else if parts && !parts.comparison}
  <p class="dim">The query has its own conditions. A threshold here applies in addition to them.</p>
{/if}

<style>
  code {
    overflow-wrap: anywhere;
  }
  input {
    width: 120px;
  }
</style>
