<!-- Service level objectives with their error budgets, and a line for a new one. With a name, the page of that SLO. -->
<script lang="ts">
  import { deleteGroup, fetchRules, saveGroup, type RuleGroup } from '../../api/alerts'
  import { asApiError } from '../../api/client'
  import { fetchMetricLabelValues } from '../../api/prometheus'
  import { query as ask } from '../../api/query.svelte'
  import { defaultFolder, namespaceIn, previewHeaders } from '../../api/ruleFolders'
  import { session } from '../../api/session.svelte'
  import ErrorBox from '../../components/ErrorBox.svelte'
  import RuleFolderChoice from '../../components/RuleFolderChoice.svelte'
  import { notice } from '../../state/notice.svelte'
  import { href, route } from '../../state/route.svelte'
  import { secondsText } from '../../state/units'
  import { budgetText, burnText, dataWarning, fetchStates, keyOf, slosOf } from './slo'
  import SloPage from './SloPage.svelte'

  /** Namespace of SLOs that are made here. Each is a group of its own. */
  const NAMESPACE = 'web-slos'
  const REQUESTS = 'traces_spanmetrics_calls_total{span_kind=~"SPAN_KIND_(SERVER|CONSUMER)"}'
  const HOUR_MS = 3_600_000

  const groups = ask((signal) => (void route.nowMs, fetchRules(signal)))
  const slos = $derived(slosOf(groups.data ?? []))
  const named = $derived(slos.filter(({ name }) => name === route.get('name')))
  const opened = $derived(named.find(({ groupKey }) => groupKey === route.get('group')) ?? named[0])
  const states = ask((signal) => fetchStates(slos, signal))
  let folder = $derived(defaultFolder(session.ruleFolders)?.folder)
  const place = $derived(session.ruleFolders.find((one) => one.folder === folder))
  const namespace = $derived(namespaceIn(place, NAMESPACE))
  const ownNamespaces = $derived([namespace, ...session.ruleFolders.map((one) => namespaceIn(one, NAMESPACE))])
  const services = ask(fetchServices)
  let service = $state('')
  let target = $state(99.9)
  let latency = $state('')
  let fault = $state('')

  /** The services whose requests an SLO in the chosen folder can read. */
  function fetchServices(signal?: AbortSignal): Promise<string[]> {
    const range = { startMs: route.nowMs - HOUR_MS, endMs: route.nowMs }
    return fetchMetricLabelValues('service', range, REQUESTS, signal, undefined, previewHeaders(place && namespace))
  }

  async function attempt(change: Promise<unknown>, message: string): Promise<void> {
    try {
      await change
      fault = ''
      notice.show(message)
    } catch (error) {
      fault = asApiError(error).message
    }
    groups.again()
  }

  async function add(event: SubmitEvent): Promise<void> {
    event.preventDefault()
    const name = latency ? `${service}-latency` : service
    const same = slos.find((slo) => slo.name === name)
    if (same && same.group.file !== namespace) {
      fault = `${name} has an SLO in ${same.group.file} already. Change it there.`
      return
    }
    if (same && !confirm(`Replace the SLO of ${name}?`)) return
    // The list may still be that of the folder that was chosen before.
    const known = services.loading ? await fetchServices().catch(() => undefined) : services.data
    const isUnknown = known?.every((name) => name !== service)
    const within = place?.selectors.length ? ` within ${place.selectors.join(' or ')}` : ''
    if (
      isUnknown &&
      !confirm(`No service named ${service}${within} has answered requests in the last hour. Add the SLO anyway?`)
    )
      return
    const group = { name, slos: [{ service, target, ...(latency && { latency }) }] }
    await attempt(saveGroup('prometheus', namespace, group), 'Saved. The error budget appears within a minute.')
  }

  function remove({ name, file }: RuleGroup): void {
    if (confirm(`Delete the SLO of ${name}?`))
      void attempt(deleteGroup({ source: 'prometheus', namespace: file, name }), 'Deleted.')
  }
</script>

<div class="slos">
  {#if !opened && session.can('rules')}
    <form class="row wrap" onsubmit={add}>
      <input
        class="input"
        type="number"
        aria-label="Target in percent"
        min="50"
        max="99.9999"
        step="any"
        bind:value={target}
        required
      />
      % of the requests to
      <input class="input" list="services" aria-label="Service" placeholder="service" bind:value={service} required />
      <datalist id="services">
        {#each services.data ?? [] as name, at (at)}<option value={name}></option>{/each}
      </datalist>
      succeed, or take at most
      <input class="input" aria-label="Latency" placeholder="such as 500ms" size="12" bind:value={latency} />
      <RuleFolderChoice bind:folder />
      <button class="button primary">Add SLO</button>
    </form>
  {/if}
  {#if fault}<p class="level-error" role="alert">{fault}</p>{/if}
  {#if groups.error}<ErrorBox error={groups.error} retry={() => groups.again()} />{/if}
  {#if states.error}<ErrorBox error={states.error} retry={() => states.again()} />{/if}
  {#if opened}<SloPage slo={opened} now={states.data?.get(keyOf(opened))} changed={() => groups.again()} />
  {:else}
    {#if route.get('name') && groups.data}<p class="level-warn">There is no SLO named {route.get('name')}.</p>{/if}
    <table class="data">
      <thead>
        <tr>
          <th>SLO</th>
          <th>Target</th>
          <th>Error budget left</th>
          <th>Alerts</th>
          <th><span class="hidden">Actions</span></th>
        </tr>
      </thead>
      <tbody>
        {#each slos as slo, at (at)}
          {@const { name, group } = slo}
          {@const now = states.data?.get(keyOf(slo))}
          {@const link = href('slos', { name, group: slo.groupKey })}
          <tr>
            <td>
              <a href={link}><strong>{name}</strong></a>
              {#if slo.groupKey}<div class="dim">{group.file} / {group.name}</div>{/if}
            </td>
            <td>{slo.percent} % {slo.latency ? `within ${secondsText(Number(slo.latency))}` : ''} in {slo.window}</td>
            <td>
              {#if now?.budgetLeft === undefined}<span class="dim">no requests yet</span>
              {:else}
                <meter value={now.budgetLeft} low="0.1" high="0.3" optimum="1" aria-label="Budget of {name}"></meter>
                <a class:level-error={now.budgetLeft < 0} href={link}>
                  {budgetText(now.budgetLeft, now.ageS !== undefined)}
                </a>
                {#if now.ageS}<div class="dim">measured for {secondsText(now.ageS)}</div>{/if}
              {/if}
            </td>
            <td>
              <span class={burnText(slo) ? 'level-error' : 'dim'}>{burnText(slo) || 'Not firing.'}</span>
              <span class="level-warn">{dataWarning(slo, now)}</span>
            </td>
            <td>
              {#if ownNamespaces.includes(group.file) && session.can('rules')}
                <button class="button small" aria-label="Delete {name}" onclick={() => remove(group)}> Delete </button>
              {/if}
            </td>
          </tr>
        {:else}
          <tr>
            <td colspan="5" class="dim">
              {#if groups.data}There are no SLOs yet. Each SLO gets an error budget and burn rate alerts.{/if}
            </td>
          </tr>
        {/each}
      </tbody>
    </table>
  {/if}
</div>

<style>
  .slos {
    position: relative;
    height: 100%;
    overflow: auto;
    padding: 10px 12px 24px;
  }

  form {
    margin-bottom: 8px;
  }

  [type='number'] {
    width: 88px;
  }

  @media (width <= 600px) {
    table.data th {
      white-space: normal;
    }

    meter {
      display: none;
    }
  }
</style>
