<!-- The spans that a span links to, and those that link to it, such as the consumers of its message. -->
<script lang="ts">
  import { query } from '../../api/query.svelte'
  import { searchTraces, type Span } from '../../api/tempo'
  import ErrorBox from '../../components/ErrorBox.svelte'
  import { href } from '../../state/route.svelte'
  import { secondsText } from '../../state/units'

  let { span }: { span: Span } = $props()

  const TRACES_MAX = 10
  /** Clocks differ, so a consumer may seem to start before its producer. */
  const MARGIN_MS = 60_000
  const [HOUR_MS, DAY_MS] = [3_600_000, 86_400_000]

  const linking = $derived(`{ link:spanID = "${span.id}" }`)
  const startMs = $derived(Math.round(span.startMs - MARGIN_MS))
  const dayUrl = $derived(href('traces', { q: linking, from: startMs, to: startMs + DAY_MS }))
  // A link is stored only in the span that has it. Finding it takes a search, so only producers look for theirs.
  const found = query((signal) => {
    if (span.kind !== 'producer') return undefined
    return searchTraces(linking, { startMs, endMs: span.endMs + HOUR_MS }, TRACES_MAX, { signal })
  })
</script>

<section aria-label="Links">
  {#each span.links as link, index (index)}
    <p>
      Linked to <a href={href('traces', { id: link.traceId, span: link.spanId })}>trace {link.traceId.slice(0, 8)}…</a>
    </p>
  {/each}
  {#if found.error}
    <ErrorBox error={found.error} retry={() => found.again()} />
  {:else if found.data && !found.loading}
    {#each found.data as trace (trace.id)}
      <p>
        Linked from <a href={href('traces', { id: trace.id, span: trace.spanId })}>
          {trace.service}
          {trace.name || `trace ${trace.id.slice(0, 8)}…`}
        </a>
        {#if trace.startMs > span.endMs}
          <span class="dim">{secondsText((trace.startMs - span.endMs) / 1000)} later</span>
        {/if}
      </p>
    {:else}
      <p class="dim">No span of the next hour links to this one.</p>
    {/each}
    {#if found.data.length >= TRACES_MAX}<p class="dim">Only {TRACES_MAX} linking traces are shown.</p>{/if}
    <p><a href={dayUrl}>Search the next 24 hours</a></p>
  {/if}
</section>

<style>
  section {
    max-height: 340px;
    overflow: auto;
  }
  p {
    margin: 6px 0;
  }
</style>
