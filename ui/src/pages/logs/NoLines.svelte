<!-- Says what would help when a query finds nothing. -->
<script lang="ts">
  import { fetchLogValues } from '../../api/loki'
  import { ParsedQuery } from '../../api/parsedQuery'
  import { parseQuery } from '../../api/syntax'
  import NewestData from '../../components/NewestData.svelte'
  import { countQuery, SEARCH_STAGES, stageName, stagesOf } from '../../language/logql'
  import { query as ask } from '../../api/query.svelte'
  import NoData from '../../components/NoData.svelte'
  import { edited, firstSelector, removal } from '../../language/syntax'
  import { route } from '../../state/route.svelte'
  import { fullCount } from '../../state/units'

  let { query, run }: { query: string; run: (query: string) => void } = $props()

  const parsed = new ParsedQuery(() => query, 'logql')
  /** Lines without each of the stages, so that one sees which stage drops them. */
  const without = ask(async (signal) => {
    const { startMs, endMs } = route.range
    const syntax = await parseQuery(query, 'logql')
    const stages = stagesOf(syntax).filter((stage) => ['', ...SEARCH_STAGES].includes(stageName(stage)))
    const found = await Promise.all(
      stages.slice(0, 4).map(async (stage) => {
        const text = edited(syntax, [removal(syntax, stage)])
        const counted = countQuery(await parseQuery(text, 'logql'), endMs - startMs, [])
        const values = await fetchLogValues(counted, endMs, { signal })
        return { stage: stage.text, text, count: values[0]?.value ?? 0 }
      }),
    )
    return found.filter((one) => one.count > 0)
  })
</script>

<div class="none" role="status">
  <h2>No logs</h2>
  <NoData kind="logs" />
  {#each without.data ?? [] as { stage, text, count }, at (at)}
    <p>
      {fullCount(count)}
      {count === 1 ? 'line matches' : 'lines match'} without <code>{stage}</code>
      <button class="button small" onclick={() => run(text)}>Remove this filter</button>
    </p>
  {/each}
  {#if parsed.last.text === query}<NewestData kind="logs" selector={firstSelector(parsed.last)} />{/if}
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
