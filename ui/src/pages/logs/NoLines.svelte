<!-- Says what would help when a query finds nothing. -->
<script lang="ts">
  import { fetchLines, fetchLogValues } from '../../api/loki'
  import { countQuery, parseLogQuery, selectorOf } from '../../language/logql'
  import { query as ask } from '../../api/query.svelte'
  import { go, route } from '../../state/route.svelte'
  import { agoText, dateTimeText } from '../../state/time'
  import { fullCount } from '../../state/units'

  let { query, run }: { query: string; run: (query: string) => void } = $props()

  const LOOKBACK_MS = 30 * 86_400_000

  /** Lines without each of the stages, so that one sees which stage drops them. */
  const without = ask(async (signal) => {
    const stages =
      parseLogQuery(query)?.stages.filter((stage) => /^([|!][=~>]|!=|\|\s*\w+\s*[=!<>])/.test(stage.text)) ?? []
    const { startMs, endMs } = route.range
    const found = await Promise.all(
      stages.slice(0, 4).map(async (stage) => {
        const text = (query.slice(0, stage.from).trimEnd() + ' ' + query.slice(stage.to).trimStart()).trim()
        const values = await fetchLogValues(countQuery(text, endMs - startMs, []), endMs, { signal })
        return { stage: stage.text, text, count: values[0]?.value ?? 0 }
      }),
    )
    return found.filter((one) => one.count > 0)
  })
  const newest = ask(async (signal) => {
    const range = { startMs: Date.now() - LOOKBACK_MS, endMs: Date.now() }
    return (await fetchLines(selectorOf(query), range, { limit: 1, signal })).lines[0]
  })

  function goTo(ms: number): void {
    const half = (route.range.endMs - route.range.startMs) / 2
    go({ from: Math.round(ms - half), to: Math.round(ms + half) })
  }
</script>

<div class="none" role="status">
  <h2>No logs</h2>
  {#each without.data ?? [] as { stage, text, count }, at (at)}
    <p>
      {fullCount(count)}
      {count === 1 ? 'line matches' : 'lines match'} without <code>{stage}</code>
      <button class="button small" onclick={() => run(text)}>Remove this filter</button>
    </p>
  {/each}
  {#if newest.data}
    {@const ms = newest.data.ms}
    {#if ms < route.range.startMs || ms > route.range.endMs}
      <p>
        The newest log line of <code>{selectorOf(query)}</code> is from {dateTimeText(ms, route.utc)}, {agoText(
          ms,
          Date.now(),
        )}.
        <button class="button small" onclick={() => goTo(ms)}>Go to that time</button>
      </p>
    {/if}
  {:else if !newest.loading}
    <p>Nothing matches <code>{selectorOf(query)}</code> in the last 30 days.</p>
  {/if}
</div>

<style>
  .none {
    display: grid;
    gap: 8px;
    padding: 48px 24px;
    justify-items: center;
    text-align: center;
  }
  code {
    padding: 1px 4px;
    border-radius: 4px;
    background: var(--sunk);
    overflow-wrap: anywhere;
  }
</style>
