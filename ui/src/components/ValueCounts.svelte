<!-- The most frequent values of a field with their counts. -->
<script lang="ts" module>
  export interface ValueCount {
    value: string
    count: number
  }
</script>

<script lang="ts">
  import { query as ask } from '../api/query.svelte'
  import { fullCount, percentText, shortCount } from '../state/units'
  import CutNote from './CutNote.svelte'

  interface Props {
    /** Returns values, the most frequent first. */
    load: (signal: AbortSignal) => Promise<ValueCount[]>
    colour?: ((value: string) => string) | undefined
    keep: (value: string, keep: boolean) => void
  }
  let { load, colour, keep }: Props = $props()

  const SHOWN_MAX = 10

  const values = ask((signal) => load(signal))
  const most = $derived(values.data?.[0]?.count ?? 1)
  const sum = $derived(values.data?.reduce((total, one) => total + one.count, 0) ?? 1)
</script>

<ul class:waiting={values.loading}>
  {#each values.data?.slice(0, SHOWN_MAX) ?? [] as { value, count }, at (at)}
    <li title="{value || '(not set)'}: {fullCount(count)}, {percentText(count / sum)}">
      <button class="value" onclick={() => keep(value, true)}>
        <span class="fill" style:width="{(100 * count) / most}%" style:background={colour?.(value)}></span>
        <span class="hidden">Keep only</span>
        <span class="text">{value || '(none)'}</span>
        <span class="count">{shortCount(count)}</span>
      </button>
      <button
        class="drop"
        onclick={() => keep(value, false)}
        title="Drop this value"
        aria-label="Drop {value || 'entries without this field'}"
      >
        ≠
      </button>
    </li>
  {:else}
    {#if values.error?.position}
      <!-- The editor shows where the query is wrong. -->
    {:else if values.error}
      <li class="dim note">{values.error.message}</li>
    {:else if !values.loading}
      <li class="dim note">No values.</li>
    {/if}
  {/each}
</ul>
<CutNote max={SHOWN_MAX} total={values.data?.length ?? 0} what="values" />

<style>
  ul {
    padding: 0 0 6px 6px;
    font: var(--mono);
  }
  .waiting {
    opacity: 0.6;
  }
  li {
    position: relative;
    display: flex;
  }
  .value {
    position: relative;
    flex: 1;
    display: flex;
    justify-content: space-between;
    gap: 8px;
    min-width: 0;
    padding: 2px 6px;
    border: 0;
    border-radius: 3px;
    background: none;
    text-align: left;
    cursor: pointer;
    overflow: hidden;
  }
  .value:hover {
    box-shadow: inset 0 0 0 1px var(--edge);
  }
  .fill {
    position: absolute;
    inset: 1px auto 1px 0;
    border-radius: 3px;
    background: var(--bar-info);
    opacity: 0.3;
  }
  .text {
    position: relative;
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
    unicode-bidi: plaintext;
  }
  .count {
    position: relative;
    color: var(--dim);
  }
  .drop {
    position: absolute;
    right: 0;
    width: 24px;
    height: 100%;
    padding: 0;
    border: 0;
    border-radius: 3px;
    background: var(--hover);
    cursor: pointer;
    opacity: 0;
  }
  li:hover .drop,
  .drop:focus-visible {
    opacity: 1;
  }
  li:hover .count {
    padding-right: 22px;
  }
  .note {
    padding: 0 6px;
  }
  @media (pointer: coarse) {
    .value {
      min-height: 36px;
      align-items: center;
    }
    .drop {
      position: static;
      width: 40px;
      opacity: 1;
    }
  }
</style>
