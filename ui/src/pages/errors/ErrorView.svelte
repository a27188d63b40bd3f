<!-- One error group: its figures, its stack trace with the causes, and its newest occurrences. -->
<script lang="ts">
  import { fetchError, type ErrorDetail } from '../../api/errors'
  import { query } from '../../api/query.svelte'
  import Chart from '../../components/Chart.svelte'
  import ErrorBox from '../../components/ErrorBox.svelte'
  import { splitNotes } from '../../components/errorTexts'
  import Icon from '../../components/Icon.svelte'
  import KeyFigure from '../../components/KeyFigure.svelte'
  import Placeholder from '../../components/Placeholder.svelte'
  import StackText from '../../components/StackText.svelte'
  import Waiting from '../../components/Waiting.svelte'
  import { traceLinesQuery } from '../../language/logql'
  import { quoted } from '../../language/tokens'
  import { addShortcuts } from '../../state/keys.svelte'
  import { copyText } from '../../state/notice.svelte'
  import { go, href, hrefHere, route } from '../../state/route.svelte'
  import { agoText, dateTimeText } from '../../state/time'
  import { fullCount, shortCount } from '../../state/units'
  import Frames from './Frames.svelte'
  import { headlineOf, serviceParams } from './groups'
  import Marks from './Marks.svelte'
  import StateButtons from './StateButtons.svelte'

  let { id }: { id: string } = $props()

  const MARGIN_MS = 60_000
  const CLOSED = { id: null, of: null }

  let isRaw = $state(false)

  // `of` narrows the search to the error's service without becoming a filter of the list.
  const answer = query((signal) => fetchError(id, route.range, route.get('of') || route.get('service'), signal))
  const error = $derived(answer.data)
  const notes = $derived(splitNotes(error?.notes))
  const hasFrames = $derived([error, ...(error?.causes ?? [])].some((one) => one?.frames.length))
  const isFromSpans = $derived(error?.query.language.toLowerCase() === 'traceql')
  const timeText = (ms: number) => dateTimeText(ms, route.zone)
  const seenText = (ms: number, version?: string | null) => timeText(ms) + (version ? ` in ${version}` : '')

  function logsUrl(group: ErrorDetail, { timeMs, traceId }: ErrorDetail['occurrences'][number]): string {
    const selector = group.logSelector ?? `{service_name=${quoted(group.service)}}`
    const q = traceId ? traceLinesQuery([traceId]) : selector
    return href('logs', { q, from: Math.round(timeMs - MARGIN_MS), to: Math.round(timeMs + MARGIN_MS) })
  }

  $effect(() => addShortcuts([{ keys: 'Escape', label: 'back to all errors', run: () => go(CLOSED) }]))
</script>

<div class="row wrap">
  <a class="button quiet icon" href={hrefHere(CLOSED)} aria-label="All errors" title="All errors  Esc">
    <Icon name="left" />
  </a>
  {#if error}
    <h2 class="headline">{headlineOf(error)}</h2>
    {#if error.type && error.message}<span class="badge" data-tone="error">
        <span class="cut">{error.type}</span>
      </span>{/if}
    <Marks group={error} />
    <span class="gap"></span>
    {#if error.traceId}<a class="button" href={href('traces', { id: error.traceId })}>Open trace</a>{/if}
    <a class="button" href={href(isFromSpans ? 'traces' : 'logs', { q: error.query.text })}>
      {isFromSpans ? 'All traces' : 'All log lines'}
    </a>
    <StateButtons group={error} changed={() => answer.again()} />
  {/if}
</div>
<Waiting query={answer} />
{#if answer.error}<ErrorBox error={answer.error} retry={() => answer.again()} />{/if}
{#if error}
  {#each notes.warnings as note, at (at)}<p class="callout" data-tone="warn" role="note">{note}</p>{/each}
  {const { startMs, stepMs, values } = $derived(error.histogram)}
  <div class="card padded vstack">
    {#if error.message && error.message !== headlineOf(error)}<p class="callout mono" data-tone="error">
        {error.message}
      </p>{/if}
    <div class="row wrap figures">
      <KeyFigure label="Count" value={fullCount(error.count)} note="in this range" />
      {#if error.users}<KeyFigure label="Users" value={fullCount(error.users)} note="affected" />{/if}
      <KeyFigure
        label="First seen"
        value={agoText(error.firstSeenMs, route.nowMs)}
        note={seenText(error.firstSeenMs, error.firstVersion)}
      />
      <KeyFigure
        label="Last seen"
        value={agoText(error.lastSeenMs, route.nowMs)}
        note={seenText(error.lastSeenMs, error.lastVersion)}
      />
      <dl>
        <dt class="caption">Service</dt>
        <dd><a class="row-title" href={href('service', serviceParams(error))}>{error.displayName}</a></dd>
        {#if error.versions.length > 0}
          <dt class="caption">Releases</dt>
          <dd>{error.versions.map((one) => `${one.value} (${fullCount(one.count)})`).join(', ')}</dd>
        {/if}
      </dl>
    </div>
    <div class="plot">
      <Chart
        label="Count over time"
        service={error.displayName}
        times={values.map((_, at) => (startMs + at * stepMs) / 1000)}
        series={[{ name: 'Count', colour: '--bar-error', values, kind: 'bars' }]}
        format={shortCount}
        min={0}
      />
    </div>
  </div>
  {#if error.stackTrace || hasFrames}
    <section class="card stack" aria-label="Stack trace">
      <header class="card-heading">
        <h2>Stack trace</h2>
        {#if hasFrames && !isRaw}<span class="caption">most recent call first</span>{/if}
        <span class="gap"></span>
        {#if hasFrames}
          <button class="button small" aria-pressed={isRaw} onclick={() => (isRaw = !isRaw)}>Raw</button>
        {/if}
        <button class="button small" onclick={() => copyText(error.stackTrace, 'Stack trace copied.')}>
          <Icon name="copy" size={14} />Copy
        </button>
      </header>
      {#if isRaw || !hasFrames}<StackText text={error.stackTrace} />
      {:else}
        <Frames frames={error.frames} />
        {#each error.causes as cause, at (at)}
          <h3><span class="dim">Caused by</span> {[cause.type, cause.message].filter(Boolean).join(': ')}</h3>
          <Frames frames={cause.frames} />
        {/each}
      {/if}
    </section>
  {/if}
  <section class="card" aria-label="Occurrences">
    <header class="card-heading"><h2>Latest occurrences</h2></header>
    <ul>
      {#each error.occurrences as one, at (at)}
        <li class="row wrap">
          <span class="mono dim">{timeText(one.timeMs)}</span>
          <span class="cut text" title={one.message}>{one.message}</span>
          {#if one.user}<span class="cut" title="User">{one.user}</span>{/if}
          {#if one.instance}<span class="cut dim" title="Instance">{one.instance}</span>{/if}
          {#if one.traceId}<a class="button small" href={href('traces', { id: one.traceId })}>Trace</a>{/if}
          <a class="button small" href={logsUrl(error, one)}>Logs</a>
        </li>
      {:else}<li class="dim">The error did not occur in this time range.</li>{/each}
    </ul>
  </section>
  {#if notes.explanations.length > 0}<p class="caption" role="note">{notes.explanations.join(' ')}</p>{/if}
{:else if answer.loading}<div class="card"><Placeholder /></div>{/if}

<style>
  .headline,
  .callout,
  h3,
  dd {
    overflow-wrap: anywhere;
  }
  .badge {
    max-width: 100%;
  }
  .callout {
    white-space: pre-wrap;
  }
  .vstack {
    grid-template-columns: minmax(0, 1fr);
  }
  .figures {
    align-items: start;
    gap: var(--space-3) var(--space-6);
  }
  .plot {
    height: 120px;
  }
  .stack {
    padding-bottom: var(--space-3);
  }
  h3,
  li {
    padding: var(--space-2) var(--space-4);
  }
  li {
    gap: 0 var(--space-3);
    border-top: 1px solid var(--line);
  }
  .text {
    flex: 1 1 220px;
  }
</style>
