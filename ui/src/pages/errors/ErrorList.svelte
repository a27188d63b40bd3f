<!-- The error groups of the time range, with filters that are kept in the URL. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { fetchErrors, type ErrorGroup } from '../../api/errors'
  import { server } from '../../api/info.svelte'
  import { query } from '../../api/query.svelte'
  import { session } from '../../api/session.svelte'
  import EmptyState from '../../components/EmptyState.svelte'
  import ErrorBox from '../../components/ErrorBox.svelte'
  import { splitNotes, VARIANT_HINT, variantsOf } from '../../components/errorTexts'
  import Placeholder from '../../components/Placeholder.svelte'
  import Spark from '../../components/Spark.svelte'
  import Waiting from '../../components/Waiting.svelte'
  import { go, href, hrefHere, route } from '../../state/route.svelte'
  import { agoText, dateTimeText } from '../../state/time'
  import { fullCount, shortCount } from '../../state/units'
  import ErrorAlert from './ErrorAlert.svelte'
  import { isShown, ORDERS, releaseText, serviceParams, STATES, titleOf } from './groups'
  import Marks from './Marks.svelte'
  import MergeBar from './MergeBar.svelte'
  import StateButtons from './StateButtons.svelte'

  const PAGE = 100

  const scope = $derived(['environment', 'namespace', 'cluster'].filter((name) => route.get(name)))
  const service = $derived(route.get('service'))
  const wanted = $derived(route.get('state'))
  const order = $derived(ORDERS.find(({ name }) => name === route.get('order')) ?? ORDERS[0])
  const limit = $derived(Number(route.get('limit')) || PAGE)
  /** The last request, and how far back its answers have reached. */
  let progress = { request: '', sinceMs: Infinity }
  const answer = query((signal) => {
    const [environment, namespace, search] = [route.get('environment'), route.get('namespace'), route.get('q')]
    // The server filters before it cuts the list, so it gets every state that it knows.
    const state = ['resolved', 'ignored', 'regressed'].includes(wanted) ? wanted : ''
    const filter = { service, environment, namespace, cluster: route.get('cluster'), search, state }
    const request = JSON.stringify([route.range, filter])
    if (request !== progress.request) progress = { request, sinceMs: Infinity }
    return fetchErrors(route.range, filter, signal)
  })
  $effect(() => {
    // The server keeps what it has read of a long range, so the request is repeated for as long as it gets further.
    const sinceMs = answer.data?.coveredSinceMs
    if (sinceMs === undefined || sinceMs >= progress.sinceMs) return
    progress.sinceMs = sinceMs
    untrack(() => answer.again())
  })
  const all = $derived(answer.data?.errors ?? [])
  const groups = $derived(all.filter((group) => isShown(group, wanted)).toSorted(order.compare))
  const variants = $derived(variantsOf(all))
  const notes = $derived(splitNotes(answer.data?.notes))

  /** Services of earlier answers stay in the menu while it is narrowed to one. */
  let known: string[] = []
  const services = $derived.by(() => {
    known = [...new Set([...known, service, ...all.map((one) => one.service)])].sort()
    return known
  })

  const mayMerge = $derived(!server.start?.incident && session.can('silences'))
  let selectedIds: string[] = $state([])
  const selected = $derived(groups.filter((group) => selectedIds.includes(group.id)))

  function select({ id }: ErrorGroup, isSelected: boolean): void {
    selectedIds = [...selected.map((one) => one.id).filter((other) => other !== id), ...(isSelected ? [id] : [])]
  }

  const urlOf = (group: ErrorGroup) => hrefHere({ id: group.id, of: group.service })
</script>

{#snippet seen(ms: number)}
  <td class="wide time" title={dateTimeText(ms, route.zone)}>{agoText(ms, route.nowMs)}</td>
{/snippet}

<div class="row wrap">
  <input
    class="input"
    type="search"
    placeholder="Type, message or function"
    aria-label="Search errors"
    value={route.get('q')}
    onchange={(event) => go({ q: event.currentTarget.value.trim() })}
    oninput={(event) => event.currentTarget.value === '' && go({ q: null })}
  />
  <select
    class="input"
    aria-label="Service"
    value={service}
    onchange={(event) => go({ service: event.currentTarget.value })}
  >
    <option value="">All services</option>
    {#each services.filter(Boolean) as name (name)}<option>{name}</option>{/each}
  </select>
  <select
    class="input"
    aria-label="State"
    value={wanted}
    onchange={(event) => go({ state: event.currentTarget.value })}
  >
    {#each Object.entries(STATES) as [value, title] (value)}<option {value}>{title}</option>{/each}
  </select>
  <select
    class="input"
    aria-label="Order"
    value={order.name}
    onchange={(event) => go({ order: event.currentTarget.value })}
  >
    {#each ORDERS as { name, title } (name)}<option value={name}>{title}</option>{/each}
  </select>
  {#each scope as name (name)}
    <button class="button" title="Remove this filter" onclick={() => go({ [name]: null })}>
      {name}: {route.get(name)} ✕
    </button>
  {/each}
  <span class="gap"></span>
  {#if server.has('alerts') && session.can('rules') && !server.start?.incident}<ErrorAlert />{/if}
</div>
{#if answer.error}<ErrorBox error={answer.error} retry={() => answer.again()} />{/if}
{#each notes.warnings as note, at (at)}<p class="callout" data-tone="warn" role="note">{note}</p>{/each}
<div class="card">
  <Waiting query={answer} />
  {#if groups.length > 0}
    <table class="data" aria-label="Errors">
      <thead>
        <tr>
          {#if mayMerge}<th class="choice"><span class="hidden">Merge</span></th>{/if}
          <th class="about">{fullCount(groups.length)} {groups.length === 1 ? 'error' : 'errors'}</th>
          <th class="wide">Trend</th>
          <th class="number">Count</th>
          <th class="number wide">Users</th>
          <th class="wide">Last seen</th>
          <th class="wide">First seen</th>
          <th class="wide">Release</th>
          <th class="wide"><span class="hidden">Actions</span></th>
        </tr>
      </thead>
      <tbody>
        {#each groups.slice(0, limit) as group, at (at)}
          <tr>
            {#if mayMerge}
              <td class="choice">
                <label title="Select errors of one service to merge them">
                  <input
                    type="checkbox"
                    aria-label="Select {titleOf(group)}"
                    checked={selectedIds.includes(group.id)}
                    disabled={selected.some((one) => one.displayName !== group.displayName)}
                    onchange={(event) => select(group, event.currentTarget.checked)}
                  />
                </label>
              </td>
            {/if}
            <td class="about">
              <div class="row">
                <a class="cut row-title" href={urlOf(group)}>{titleOf(group)}</a>
                <Marks {group} />
                {#if group.type}<span class="cut gap wide" title={group.message}>{group.message}</span>{/if}
              </div>
              {#if group.type}<p class="cut narrow">{group.message}</p>{/if}
              <div class="row caption">
                <a class="service badge" href={href('service', serviceParams(group))}>
                  <span class="cut">{group.displayName}</span>
                </a>
                <span class="cut mono" title={group.topFrame}>{group.topFrame}</span>
                {#if variants.has(group)}<span class="badge" title={VARIANT_HINT}>{variants.get(group)}</span>{/if}
                <span class="narrow time">{agoText(group.lastSeenMs, route.nowMs)}</span>
              </div>
            </td>
            <td class="wide">
              <Spark values={group.histogram.values} colour="var(--bar-error)" label="Count over time" height={28} />
            </td>
            <td class="number" title={fullCount(group.count)}><strong>{shortCount(group.count)}</strong></td>
            <td class="number wide">{group.users ? shortCount(group.users) : '–'}</td>
            {@render seen(group.lastSeenMs)}
            {@render seen(group.firstSeenMs)}
            <td class="wide"><p class="cut release" title={releaseText(group)}>{releaseText(group) || '–'}</p></td>
            <td class="wide"><div class="row"><StateButtons {group} small changed={() => answer.again()} /></div></td>
          </tr>
        {/each}
      </tbody>
    </table>
    {#if groups.length > limit}
      <p class="card-heading">
        <button class="button" onclick={() => go({ limit: limit + PAGE }, { replace: true })}>
          Show more ({fullCount(groups.length - limit)} left)
        </button>
      </p>
    {/if}
  {:else if answer.data && !answer.error}
    <div role="status">
      {#if all.length > 0 || wanted || service || scope.length > 0 || route.get('q')}
        <EmptyState text="No errors match these filters.">
          <a class="button" href={href('errors', { state: 'all' })}>Show all errors</a>
        </EmptyState>
      {:else}
        <EmptyState
          icon="check"
          text="No errors in {answer.data.coveredSinceMs ? 'the time that was read' : 'this time range'}."
        />
      {/if}
    </div>
  {:else if answer.loading}<Placeholder />{/if}
</div>
{#if notes.explanations.length > 0}<p class="caption" role="note">{notes.explanations.join(' ')}</p>{/if}
<MergeBar groups={selected} clear={() => (selectedIds = [])} changed={() => answer.again()} />

<style>
  input[type='search'] {
    flex: 0 1 280px;
  }
  select {
    max-width: 220px;
  }
  /* A cell without a largest width would grow with its text instead of cutting it. */
  .about {
    width: 100%;
    max-width: 0;
  }
  table.data .choice {
    padding-right: 0;
  }
  .choice label {
    display: grid;
    place-items: center;
    width: 24px;
    height: 24px;
  }
  .card {
    overflow: clip;
  }
  .row-title {
    font-weight: 600;
    line-height: 24px;
  }
  .service {
    max-width: 50%;
    padding-block: 2px;
  }
  .time {
    white-space: nowrap;
  }
  .release {
    max-width: 140px;
  }
  @media (width > 960px) {
    .narrow {
      display: none;
    }
  }
  @media (width <= 960px) {
    .wide {
      display: none;
    }
  }
</style>
