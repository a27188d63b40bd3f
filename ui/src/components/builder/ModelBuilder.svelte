<!-- Builds one query by mouse. -->
<script lang="ts">
  import { untrack, type Snippet } from 'svelte'
  import { query as ask } from '../../api/query.svelte'
  import { choicesFor, isChosen, withChoice, withGroup, type Choice } from '../../language/builder/choices'
  import { operatorWords } from '../../language/builder/describe'
  import {
    AUTOMATIC_WINDOWS,
    hasWindow,
    needsMeasured,
    withFilter,
    type Filter,
    type QueryModel,
  } from '../../language/builder/model'
  import { plainValue, writeQuery } from '../../language/builder/text'
  import type { Language } from '../../language/joins'
  import { joinedParsers, PARSE, parserStages } from '../../language/logql'
  import { fittingAggregation } from '../../language/promql'
  import Icon from '../Icon.svelte'
  import Menu from '../Menu.svelte'
  import FilterEditor from './FilterEditor.svelte'
  import {
    fetchCatalog,
    fieldEntries,
    fieldLabel,
    metricEntries,
    typedField,
    type FieldEntry,
    type Variables,
  } from './lookups'
  import Picker from './Picker.svelte'

  interface Props {
    model: QueryModel | undefined
    language: Language
    /** Tells several builders apart for screen readers. */
    label?: string
    /** Stands before the parts of the query. */
    lead?: Snippet
    /** Whether the result must be series of numbers, as for a rule. */
    needsSeries?: boolean
    isOperand?: boolean
    /** Begins a formula with the query. */
    combine?: (model: QueryModel) => void
    variables?: Variables
    change: (model: QueryModel) => void
  }
  let {
    model: finished,
    language,
    label = 'Builder',
    lead,
    needsSeries = false,
    isOperand = false,
    combine,
    variables = { list: [], fill: (query) => query },
    change,
  }: Props = $props()

  const WINDOWS = ['1m', '5m', '15m', '1h', '1d']

  const finishedText = $derived(finished && writeQuery(finished))
  /** A model that cannot be written until its measured field is chosen. Any other change of the text ends it. */
  let unfinished = $derived.by((): QueryModel | undefined => void finishedText)
  const model = $derived(unfinished ?? finished)
  const metric = $derived(model?.metric ?? '')
  const catalog = ask((signal) => (metric ? untrack(() => fetchCatalog(signal)) : undefined))
  const choices = $derived(
    (model ? choicesFor(model, catalog.data ?? { names: [], metadata: {} }) : []).filter(
      ({ aggregation }) =>
        !(needsSeries || isOperand) || language === 'promql' || !['none', 'table'].includes(aggregation),
    ),
  )

  function write(next: QueryModel): void {
    unfinished = needsMeasured(next) && next.measured === '' ? next : undefined
    if (!unfinished) change(next)
  }

  const parsing = (from: QueryModel, field: FieldEntry) => ({
    ...from,
    parser: joinedParsers(from.parser, field.parser),
  })
  const valuesText = ({ values }: Filter) => values.map((value) => plainValue(value, language) || '(none)').join(', ')
  const filterText = (filter: Filter) => `${fieldLabel(filter.name)} ${operatorWords(filter)} ${valuesText(filter)}`
  /** An open list stays open while its values change, and closes when its filter goes. */
  const keyOf = (filters: Filter[], at: number) =>
    `${filters[at]?.name} ${filters.slice(0, at).filter(({ name }) => name === filters[at]?.name).length}`
</script>

{#snippet remove(what: string, next: QueryModel)}
  <button type="button" class="button quiet small" aria-label="Remove {what}" onclick={() => write(next)}>
    <Icon name="close" size={12} />
  </button>
{/snippet}

{#snippet fields(from: QueryModel, isOffered: (field: FieldEntry) => boolean, choose: (field: FieldEntry) => void)}
  <Picker
    label="Find a field"
    load={async (signal) => (await fieldEntries(from, variables.fill, signal)).filter(isOffered)}
    typed={(name) => typedField(from, name)}
    {choose}
  />
{/snippet}

<div class="builder" role="group" aria-label={label}>
  {@render lead?.()}
  {#if model}
    {#if language === 'promql'}
      <Menu label={metric && `Metric ${metric}`} small floating>
        {#snippet button()}<b class="cut">{metric || 'Choose a metric'}</b><Icon name="down" size={12} />{/snippet}
        {#snippet children(close)}
          <Picker
            label="Find a metric"
            load={metricEntries}
            choose={({ value, kind }) => {
              write(withChoice(model, { metric: value, aggregation: fittingAggregation(kind) }))
              close()
            }}
          />
        {/snippet}
      </Menu>
    {/if}
    {#if language !== 'promql' || metric}
      {#each model.filters as filter, at (keyOf(model.filters, at))}
        <span class="chip">
          <Menu label="" quiet small floating>
            {#snippet button()}<span class="cut" title={filterText(filter)}>
                {fieldLabel(filter.name)} <span class="dim">{operatorWords(filter)}</span> <b>{valuesText(filter)}</b>
              </span>{/snippet}
            {#snippet children(close)}<FilterEditor
                {model}
                original={filter}
                {variables}
                change={write}
                {close}
              />{/snippet}
          </Menu>
          {@render remove(filterText(filter), withFilter(model, filter, undefined))}
        </span>
      {/each}
      {#if model.parser}
        {const filters = $derived(model.filters.filter(({ origin }) => origin !== 'line'))}
        {const formats = $derived(parserStages(model.parser).join(' and '))}
        <span class="chip plain">
          {model.parser === PARSE ? 'parsed' : `parsed with ${formats}`}{@render remove('the parser and its filters', {
            ...model,
            parser: '',
            filters,
          })}
        </span>
      {/if}
      <Menu label="Add a filter" small floating>
        {#snippet button()}<Icon name="plus" size={12} />Filter{/snippet}
        {#snippet children(close)}<FilterEditor {model} {variables} change={write} {close} />{/snippet}
      </Menu>
      <span class="part">
        <span class="dim">Show</span>
        <select
          class="input"
          aria-label="Show"
          bind:value={
            () => choices.findIndex((choice) => isChosen(choice, model)),
            (at) => write(withChoice(model, choices[at] as Choice))
          }
        >
          {#each choices as choice, at (at)}<option value={at}>{choice.label}</option>{/each}
        </select>
      </span>
      {#if needsMeasured(model)}
        <Menu label="" small floating>
          {#snippet button()}
            {#if model.measured}of <b class="cut">{model.measured}</b>{:else}<b class="level-warn">
                Choose a field
              </b>{/if}
            <Icon name="down" size={12} />
          {/snippet}
          {#snippet children(close)}
            {@render fields(
              model,
              (field) => field.isNumeric !== false,
              (field) => {
                const measured = field.conversion ? `${field.conversion}(${field.value})` : field.value
                write({ ...parsing(model, field), measured })
                close()
              },
            )}
          {/snippet}
        </Menu>
      {/if}
      {#each model.groupBy as name, at (at)}
        <span class="chip plain">
          <span class="cut"><span class="dim">by</span> <b>{fieldLabel(name)}</b></span>
          {@render remove(`by ${fieldLabel(name)}`, { ...model, groupBy: model.groupBy.toSpliced(at, 1) })}
        </span>
      {/each}
      <Menu label="" small floating>
        {#snippet button()}<Icon name="plus" size={12} />Group by{/snippet}
        {#snippet children(close)}
          {@render fields(
            model,
            (field) => !model.groupBy.includes(field.value),
            (field) => {
              write(withGroup(parsing(model, field), field.value))
              close()
            },
          )}
        {/snippet}
      </Menu>
      {#if hasWindow(model)}
        <!-- A rule has no steps, so it counts log lines in a fixed window. -->
        {const automatic = $derived(needsSeries && language === 'logql' ? [] : [AUTOMATIC_WINDOWS[language]])}
        <span class="part">
          <span class="dim">Window</span>
          <select
            class="input"
            aria-label="Window"
            bind:value={() => model.window, (window) => write({ ...model, window })}
          >
            {#each new Set([...automatic, ...WINDOWS, model.window]) as value (value)}
              <option {value}>{value === automatic[0] ? 'auto' : value}</option>
            {/each}
          </select>
        </span>
      {/if}
      {#if combine && !unfinished}
        <button type="button" class="button small" onclick={() => combine(model)}>
          <Icon name="plus" size={12} />Ratio or formula
        </button>
      {/if}
    {/if}
  {/if}
</div>

<style>
  .builder {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-1) var(--space-2);
    min-width: 0;
    min-height: 24px;
    font-size: var(--size-s);
  }
  .chip,
  .part {
    display: inline-flex;
    align-items: center;
    max-width: 100%;
  }
  .chip {
    border-radius: var(--round);
    background: var(--info-tint);
    box-shadow: inset 0 0 0 1px color-mix(in srgb, var(--info) 30%, transparent);
  }
  .plain {
    padding-left: 8px;
  }
  .part {
    gap: 6px;
  }
  .cut {
    max-width: min(320px, 60vw);
  }
  @media (pointer: coarse) {
    select {
      min-height: 36px;
    }
  }
  @media (pointer: fine) {
    .builder > :global(select),
    select {
      min-height: 24px;
      padding-block: 0;
      border-color: var(--outline);
    }
  }
</style>
