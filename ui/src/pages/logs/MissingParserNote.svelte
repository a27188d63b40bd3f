<!-- Offers the stage that a filter on a field in the text of lines needs. -->
<script lang="ts">
  import { fetchFields } from '../../api/loki'
  import { query as ask } from '../../api/query.svelte'
  import { parseLeniently } from '../../api/syntax'
  import { PARSE, unparsedNames, withParser } from '../../language/logql'
  import { firstSelector } from '../../language/syntax'
  import { route } from '../../state/route.svelte'

  let { query, run }: { query: string; run: (query: string) => void } = $props()

  /** The first such field, and the query with the stage. The name is empty if there is none. */
  const missing = ask(async (signal) => {
    const { range } = route
    const syntax = await parseLeniently(query, 'logql')
    const fields = await fetchFields(firstSelector(syntax), range, signal)
    const inText = new Set(fields.filter(({ parsers }) => parsers?.length).map(({ label }) => label))
    const name = unparsedNames(syntax).find((one) => inText.has(one)) ?? ''
    return { name, text: withParser(syntax, { name, origin: 'line', parser: PARSE }) }
  })
  const offer = $derived(missing.isAwaited || missing.error ? undefined : missing.data)
</script>

{#if offer?.name}
  <p class="callout row wrap" data-tone="warn" role="note">
    <span>{offer.name} is in the text of the lines, where a filter sees it only after a parser.</span>
    <button class="button small" onclick={() => run(offer.text)}>Add | {PARSE}</button>
  </p>
{/if}
