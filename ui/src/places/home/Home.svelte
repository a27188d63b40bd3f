<!-- What is worse than before, services by problem, who calls whom, and what the metrics say. -->
<script lang="ts">
  import { server } from '../../api/info.svelte'
  import { query as ask } from '../../api/query.svelte'
  import ErrorBox from '../../components/ErrorBox.svelte'
  import Waiting from '../../components/Waiting.svelte'
  import { href, route } from '../../state/route.svelte'
  import { causesOf } from './cause'
  import Causes from './Causes.svelte'
  import FiringAlerts from './FiringAlerts.svelte'
  import FirstVisit from './FirstVisit.svelte'
  import { fetchCalls, type Call } from './map'
  import MeasureFindings from './MeasureFindings.svelte'
  import { fetchDownTargets, fetchReadings, type DownTarget, type Reading } from './measures'
  import MeasureTable from './MeasureTable.svelte'
  import { minutely } from './minutely'
  import { fetchDayBefore, type EarlierHealth } from './dayBefore'
  import { fetchErrorMessages, type ErrorMessage } from './errorMessages'
  import ErrorTable from './ErrorTable.svelte'
  import NewMessages from './NewMessages.svelte'
  import { fetchP95 } from './requests'
  import ServiceMap from './ServiceMap.svelte'
  import ServiceTable from './ServiceTable.svelte'
  import { fetchHealth } from './services'
  import { judge } from './problem'

  let wanted = $state('')
  const health = ask((signal) => {
    if (!server.start || server.isEmpty) return undefined
    return fetchHealth(route.range, server.start.newestNs.traces !== null, signal)
  })
  const hasSpans = $derived(health.data?.services.some((one) => one.hasSpans) ?? false)
  const [keepDown, keepP95, keepCalls, keepEarlier, keepReadings, keepMessages] = [
    minutely<DownTarget[]>(),
    minutely<Map<string, number>>(),
    minutely<Call[]>(),
    minutely<Map<string, EarlierHealth>>(),
    minutely<Reading[]>(),
    minutely<ErrorMessage[]>(),
  ]
  const calls = ask((signal) => {
    const known = health.data
    if (!known) return undefined
    return hasSpans ? keepCalls('', () => fetchCalls(known.services, known.steps.range, signal)) : Promise.resolve([])
  })
  const earlier = ask((signal) => {
    const range = health.data?.steps.range
    return range ? keepEarlier(hasSpans, () => fetchDayBefore(range, hasSpans, signal)) : undefined
  })
  const problems = $derived(judge(health.data, earlier.data))
  const causes = $derived(calls.data || calls.error ? causesOf([...problems.keys()], calls.data ?? []) : [])
  const readings = ask((signal) => {
    const { metrics, steps } = health.data ?? {}
    return metrics && steps ? keepReadings('', () => fetchReadings(metrics, steps, signal)) : undefined
  })
  const down = ask((signal) => {
    const { metrics, steps } = health.data ?? {}
    return metrics && steps ? keepDown('', () => fetchDownTargets(metrics, steps, signal)) : undefined
  })
  const messages = ask((signal) => {
    const known = health.data
    const withProblems = [...problems.keys()]
    return known && keepMessages(withProblems, () => fetchErrorMessages(known, new Set(withProblems), signal))
  })
  // Nothing waits for these numbers, so they are asked for when the cause is known.
  const p95 = ask((signal) => {
    const range = health.data?.steps.range
    return range && hasSpans && calls.data ? keepP95('', () => fetchP95(range, signal)) : undefined
  })
  const services = $derived(health.data?.services.map((one) => ({ ...one, p95S: one.p95S ?? p95.data?.get(one.name) })))
  const isQuiet = $derived(
    (services?.length ?? 0) + (readings.data?.length ?? 0) > 0 &&
      problems.size === 0 &&
      down.data?.length === 0 &&
      messages.data?.every((one) => !one.first) &&
      readings.data?.every((one) => !one.finding),
  )
</script>

{#if server.error}
  <ErrorBox error={server.error} retry={() => void server.load()} />
{:else if server.isEmpty}
  {#if server.has('alerts')}<FiringAlerts />{/if}
  <FirstVisit />
{:else if server.start}
  <div class="home">
    {#if server.start.incident?.services.length}
      <p class="level-warn" role="note">
        This file has only the data of {server.start.incident.services.join(', ')}. Figures of other services count only
        the requests in those traces.
      </p>
    {/if}
    {#if server.has('alerts')}<FiringAlerts />{/if}
    {#if health.data}
      <div class="causes card" role="status">
        <Causes health={health.data} {problems} {causes} />
        <NewMessages messages={messages.data ?? []} />
        <MeasureFindings readings={readings.data ?? []} down={down.data ?? []} />
      </div>
      {#if isQuiet}<p class="dim">Nothing is worse than before.</p>{/if}
    {/if}
    <div class="row toolbar" hidden={services?.length === 0}>
      <input class="input" type="search" placeholder="Find a service" aria-label="Find a service" bind:value={wanted} />
      <span class="dim count" role="status">
        {services ? (services.length === 1 ? '1 service' : `${services.length} services`) : ''}
      </span>
      <span class="gap"></span>
      <a
        class="button small"
        href={href('logs', { view: 'differs', vs: 'before' })}
        title="Compares this range with the one before"
      >
        What changed?
      </a>
    </div>
    <Waiting query={health} />
    {#if health.error}<ErrorBox error={health.error} retry={() => health.again()} />{/if}
    {#if services}
      {#if services.length > 0 || !health.data?.metrics.size}
        <ServiceTable {services} {problems} {causes} {wanted} />
        <p class="dim">Those with problems first. Every number leads to what is behind it.</p>
      {:else if readings.data?.length === 0}
        <p>
          {health.data.metrics.size} metrics arrive, but none that this page knows tells of requests, machines or pods.
          <a href={href('metrics')}>Look at them</a>
        </p>
      {/if}
      {#if hasSpans}<ServiceMap {services} {calls} {wanted} />{/if}
      {#if messages.data?.length}<ErrorTable messages={messages.data} />{/if}
      {#if readings.data?.length}<MeasureTable readings={readings.data} />{/if}
    {/if}
  </div>
{/if}

<style>
  .home {
    height: 100%;
    overflow: auto;
    padding: 10px 12px 24px;
  }
  .causes {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(360px, 100%), 1fr));
    margin-bottom: 10px;
    border-left: 3px solid var(--error);
  }
  .causes:not(:has(:global(section))) {
    display: none;
  }
  .toolbar[hidden] {
    display: none;
  }
  .toolbar {
    padding-bottom: 8px;
  }
  .count {
    white-space: nowrap;
  }
  p {
    padding: 8px;
  }
</style>
