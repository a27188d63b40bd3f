<!-- Says what would help when a query finds nothing. -->
<script lang="ts">
  import { fetchLogValues } from '../../api/loki'
  import { ParsedQuery } from '../../api/parsedQuery'
  import { parseQuery } from '../../api/syntax'
  import { countQuery, SEARCH_STAGES, stageName, stagesOf } from '../../language/logql'
  import { query as ask } from '../../api/query.svelte'
  import NoData from '../../components/NoData.svelte'
  import { edited, firstSelector, removal } from '../../language/syntax'
  import { route } from '../../state/route.svelte'
  import { countText } from '../../state/units'

  let { query, run }: { query: string; run: (query: string) => void } = $props()

  const parsed = new ParsedQuery(() => query, 'logql')
  /** The stage whose removal finds the fewest lines, and so stays closest to the question. */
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
    return found.filter((one) => one.count > 0).sort((a, b) => a.count - b.count)[0]
  })
</script>

{#if parsed.last.text === query}
  {const found = $derived(without.isAwaited ? undefined : without.data)}
  <NoData
    kind="logs"
    selector={firstSelector(parsed.last)}
    isFiltered={without.isAwaited || found !== undefined}
    text={found && `No logs match, but the query finds ${countText(found.count, 'line')} without ${found.stage}.`}
  >
    {#if found}<button class="button" onclick={() => run(found.text)}>Remove this filter</button>{/if}
  </NoData>
{/if}
