<!-- The history of an order, a customer or an address: lines and spans of all services in the order of time. -->
<script lang="ts">
  import { query as ask } from '../../api/query.svelte'
  import EmptyState from '../../components/EmptyState.svelte'
  import ErrorBox from '../../components/ErrorBox.svelte'
  import Placeholder from '../../components/Placeholder.svelte'
  import Waiting from '../../components/Waiting.svelte'
  import { phraseQuery } from '../../language/logql'
  import { quoted } from '../../language/tokens'
  import { go, href, route } from '../../state/route.svelte'
  import { clockText, dateTimeText } from '../../state/time'
  import { fullCount, secondsText } from '../../state/units'
  import { fetchTimeline, type TimelineEvent } from './events'

  const wanted = $derived(route.get('q').trim())
  let text = $derived(wanted)
  const answer = ask((signal) => (wanted ? fetchTimeline(wanted, route.range, signal) : undefined))
  // Results for another text say nothing about this one.
  const found = $derived(answer.data?.text === wanted ? answer.data : undefined)
  const events = $derived(found?.events ?? [])
  const services = $derived(new Set(events.map((event) => event.service)).size)

  const DAY_MS = 86_400_000
  const isLong = $derived((events.at(-1)?.ms ?? 0) - (events[0]?.ms ?? 0) > DAY_MS / 2)
  const timeText = (ms: number) => (isLong ? `${dateTimeText(ms, route.zone)}` : clockText(ms, route.zone))

  function urlOf(event: TimelineEvent): string {
    const times = { from: Math.round(event.ms - 60_000), to: Math.round(event.ms + 60_000) }
    if (event.traceId && (event.durationMs !== undefined || event.spanId)) {
      return href('traces', { id: event.traceId, span: event.spanId, ...times })
    }
    return href('logs', { q: phraseQuery(wanted, `{service_name=${quoted(event.service)}}`), ...times })
  }
</script>

<div class="page-body timeline">
  <form
    class="row wrap"
    onsubmit={(event) => {
      event.preventDefault()
      go({ q: text.trim() })
    }}
  >
    <input
      class="input"
      type="search"
      placeholder="An order number, an email address or a customer"
      aria-label="Text to follow"
      bind:value={text}
    />
    <button class="button primary">Follow</button>
    <span class="dim" role="status">
      {#if found}
        {fullCount(events.length)} lines and spans of {services}
        {services === 1 ? 'service' : 'services'}{found.isCut ? '; there are more' : ''}
      {/if}
    </span>
  </form>
  <Waiting query={answer} />
  {#if answer.error}<ErrorBox error={answer.error} retry={() => answer.again()} />{/if}
  {#if events.length > 0}
    <ol class="card">
      {#each events as event, at (at)}
        <li class={{ named: event.isNamed }}>
          <a href={urlOf(event)}>
            <time>{timeText(event.ms)}</time>
            <i class="level" style:background="var(--bar-{event.level})"></i>
            <span class="service cut">{event.service}</span>
            <span class="kind dim">{event.durationMs === undefined ? 'line' : 'span'}</span>
            <span class="text mono cut" title={event.text}>{event.text}</span>
            <span class="duration">{event.durationMs === undefined ? '' : secondsText(event.durationMs / 1000)}</span>
          </a>
        </li>
      {/each}
    </ol>
    <p class="caption">
      Entries with a bar at the left contain “{wanted}”. The other entries belong to the same traces.
    </p>
  {:else if found}
    {const days = $derived(route.range.endMs - route.range.startMs < DAY_MS ? 1 : 7)}
    <EmptyState text="No log line or span with “{wanted}” was found in this range.">
      <button class="button" onclick={() => go({ from: `now-${days}d`, to: 'now' })}>
        Search the last {days === 1 ? 'day' : `${days} days`}
      </button>
    </EmptyState>
  {:else if !wanted}<EmptyState
      text="Enter a text to see the lines and spans of all services that have it, in order."
    />
  {:else if !answer.error}<Placeholder />
  {/if}
</div>

<style>
  .input {
    width: min(420px, 60vw);
  }
  ol {
    margin: 0;
    padding: 0;
    overflow: hidden;
    list-style: none;
  }
  li {
    border-left: 3px solid transparent;
    content-visibility: auto;
    contain-intrinsic-height: 26px;
  }
  .named {
    border-left-color: var(--leaf);
  }
  a {
    display: grid;
    grid-template-columns: auto 4px minmax(80px, 140px) 34px minmax(0, 1fr) 72px;
    align-items: center;
    gap: 10px;
    height: 26px;
    padding: 0 10px;
    color: inherit;
    text-decoration: none;
  }
  a:hover {
    background: var(--hover);
  }
  time {
    color: var(--dim);
    font-variant-numeric: tabular-nums;
    white-space: nowrap;
  }
  .level {
    height: 16px;
    border-radius: 2px;
  }
  .service {
    font-weight: 600;
  }
  .duration {
    text-align: right;
    font-variant-numeric: tabular-nums;
  }
  @media (max-width: 720px) {
    a {
      grid-template-columns: auto 4px minmax(0, 1fr) auto;
      height: auto;
      row-gap: 0;
      padding: var(--space-2);
      border-bottom: 1px solid var(--line);
    }
    .kind {
      display: none;
    }
    .text {
      grid-area: 2 / 1 / 3 / 5;
    }
  }
</style>
