<!-- The findings of a report in one ranked column. It says that nothing is wrong only if the present request was answered. -->
<script lang="ts">
  import type { Finding, Report, Scope } from '../api/findings'
  import type { Query } from '../api/query.svelte'
  import { session } from '../api/session.svelte'
  import { incomplete } from '../state/incomplete.svelte'
  import { href } from '../state/route.svelte'
  import ErrorBox from './ErrorBox.svelte'
  import FindingCard from './FindingCard.svelte'
  import { incidentsOf } from './findingView'
  import Waiting from './Waiting.svelte'

  let { report, scope }: { report: Query<Report>; scope: Scope } = $props()

  const SECTIONS: { name: Finding['section']; title: string; shownMax: number }[] = [
    { name: 'now', title: 'Now', shownMax: 8 },
    { name: 'earlier', title: 'Earlier', shownMax: 3 },
    { name: 'worth_a_look', title: 'Worth a look', shownMax: 3 },
  ]

  let unfolded = $state<Record<string, boolean>>({})

  const isStopped = $derived(!report.loading && !report.error && report.data?.scope !== scope)

  /** The page of a service shows in full only the ongoing incidents that this service causes. */
  const isFoldable = ({ section, service, displayNames }: Finding): boolean =>
    scope.service !== '' && (section !== 'now' || ![service, displayNames?.service].includes(scope.service))

  function emptyText({ findings, services, notes }: Report): string {
    if (findings.length + services.length === 0) {
      return scope.service
        ? `No ongoing incident was found, and ${scope.service} sent no requests or logs in this range.`
        : 'No service sent any requests or logs in this range.'
    }
    return notes.length > 0 || incomplete.reasons.length > 0
      ? 'No ongoing incident was found. The notes on this page say what the diagnosis could not cover.'
      : 'No ongoing incident was found.'
  }
</script>

<div class="findings">
  <Waiting query={report} />
  {#if report.error}
    <p class="level-error">
      The diagnosis failed, so the current state is unknown.
      {#if report.data}The findings below are from an earlier diagnosis.{/if}
    </p>
    <ErrorBox error={report.error} retry={() => report.again()} />
  {:else if isStopped}
    <p class="level-warn">
      The diagnosis was stopped, so the current state is unknown.
      <button class="button small" onclick={() => report.again()}>Try again</button>
    </p>
  {:else if !report.data}
    <p class="dim" role="status">Diagnosing…</p>
  {/if}
  {#if report.data}
    {@const data = report.data}
    {#each SECTIONS as { name, title, shownMax } (name)}
      {@const all = incidentsOf(data.findings).filter(({ finding }) => finding.section === name)}
      {@const shown = unfolded[name] ? all : all.slice(0, shownMax)}
      {#if all.length > 0 || (name === 'now' && !report.error && !isStopped)}
        <section aria-label={title}>
          <h2>
            {title}
            {#if all.length > 0}<span class="dim">{all.length}</span>{/if}
          </h2>
          {#each shown as { finding, parts }, at (`${finding.id} ${at}`)}
            <FindingCard
              {finding}
              {parts}
              report={data}
              isFoldable={isFoldable(finding)}
              changed={() => report.again()}
            />
          {:else}
            <div class="card empty">
              <p role="status">{emptyText(data)}</p>
              {#if data.unexamined.length > 0}
                <p class="dim">
                  Not examined: {data.unexamined.map(({ text }) => text).join('; ')}.
                  {#if session.can('push')}<a class="button small" href={href('add-data')}>Add data</a>{/if}
                </p>
              {/if}
            </div>
          {/each}
          {#if shown.length < all.length}
            <p>
              <button class="button small" onclick={() => (unfolded[name] = true)}>
                Show {all.length - shown.length} more
              </button>
            </p>
          {/if}
        </section>
      {/if}
    {/each}
    {#if data.notes.length > 0}
      <details class="dim">
        <summary>Notes on what the diagnosis could not cover ({data.notes.length})</summary>
        <ul aria-label="Notes">
          {#each data.notes as note, at (at)}<li>{note}</li>{/each}
        </ul>
      </details>
    {/if}
    <details class="dim">
      <summary>The diagnosis is experimental</summary>
      <p>{data.limits}</p>
    </details>
  {/if}
</div>

<style>
  .findings,
  section {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 8px;
  }
  section + section {
    margin-top: 10px;
  }
  h2 span {
    margin-left: 4px;
    font-weight: 400;
  }
  .empty {
    display: grid;
    gap: 4px;
    padding: 10px 14px;
  }
  p,
  ul {
    overflow-wrap: anywhere;
  }
</style>
