<!-- Builds one query by mouse, or a formula over several. -->
<script lang="ts">
  import type { ComponentProps } from 'svelte'
  import {
    formulaProblem,
    LETTERS,
    matchingNote,
    ratioOf,
    readFormula,
    withOperand,
    writeFormula,
    type Formula,
  } from '../../language/builder/formula'
  import Icon from '../Icon.svelte'
  import ModelBuilder from './ModelBuilder.svelte'

  let builder: ComponentProps<typeof ModelBuilder> = $props()
  const { text, language, label = 'Builder', change } = $derived(builder)

  /** The text cannot tell two equal queries apart, and lacks those that the arithmetic does not use yet. */
  let written = $state.raw<{ text: string; formula: Formula }>()
  const formula = $derived(written?.text === text ? written.formula : readFormula(text, language))
  const problem = $derived(formula ? formulaProblem(formula) : '')
  const note = $derived(formula ? problem || matchingNote(formula, language) : '')

  function write(next: Formula): void {
    written = { formula: next, text: formulaProblem(next) ? text : writeFormula(next, language) }
    if (written.text !== text) change(written.text, language)
  }

  function onkeydown(event: KeyboardEvent & { currentTarget: HTMLInputElement }): void {
    if (event.key !== 'Enter' || !formula) return
    // A form around the builder must not be sent.
    event.preventDefault()
    write({ ...formula, arithmetic: event.currentTarget.value.toUpperCase() })
  }
</script>

{#if formula}
  {@const { operands, arithmetic } = formula}
  <div class="formula" role="group" aria-label={label}>
    {#each operands as operand, at (at)}
      <b>{LETTERS[at]}</b>
      <ModelBuilder
        {...builder}
        text={operand}
        label="Operand {LETTERS[at]}"
        choosesSignal={false}
        isOperand
        change={(next) => write(withOperand(formula, at, next, language))}
      />
    {/each}
    <b>=</b>
    <div class="row wrap">
      <input
        class="input mono"
        aria-label="Formula"
        value={arithmetic}
        {onkeydown}
        onchange={(event) => write({ operands, arithmetic: event.currentTarget.value.toUpperCase() })}
        {@attach (input) => input.setCustomValidity(problem)}
      />
      {#if operands.length < LETTERS.length}
        <button
          type="button"
          class="button quiet small"
          onclick={() => write({ arithmetic, operands: [...operands, ...operands.slice(-1)] })}
        >
          <Icon name="plus" size={12} />Query {LETTERS[operands.length]}
        </button>
      {/if}
      <button type="button" class="button quiet small" onclick={() => change(operands[0] ?? '', language)}>
        Keep only A
      </button>
      {#if note}<span class="level-warn" role="status">{note}</span>{/if}
    </div>
  </div>
{:else}<ModelBuilder {...builder} combine={(model) => write(ratioOf(model))} />{/if}

<style>
  .formula {
    display: grid;
    grid-template-columns: 24px minmax(0, 1fr);
    align-items: start;
    gap: 4px 8px;
    font-size: 12px;
  }
  b {
    border-radius: var(--round);
    background: var(--sunk);
    line-height: 24px;
    text-align: center;
  }
  input {
    width: 180px;
    min-height: 24px;
    padding-block: 0;
  }
</style>
