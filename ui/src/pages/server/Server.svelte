<!-- The server itself, in several views. -->
<script lang="ts">
  import { asApiError } from '../../api/client'
  import { fetchDisks } from '../../api/disks'
  import { server } from '../../api/info.svelte'
  import { query as ask } from '../../api/query.svelte'
  import {
    fetchAgents,
    fetchClusterStatus,
    fetchConfig,
    fetchLogLevel,
    fetchProcessMetrics,
    fetchTenantLimits,
    setLogLevel,
  } from '../../api/administration'
  import { session } from '../../api/session.svelte'
  import { notice } from '../../state/notice.svelte'
  import { go, route } from '../../state/route.svelte'
  import Agents from './Agents.svelte'
  import History from './History.svelte'
  import Overview from './Overview.svelte'
  import { diskFindings, findings, KEPT, withParts, type Reading } from './readings'
  import Retention from './Retention.svelte'
  import SlowQueries from './SlowQueries.svelte'
  import Space from './Space.svelte'

  const ASKED_EVERY_MS = 5000
  const { isServerAdmin } = session
  const hasTenant = session.can('read')
  const VIEWS = {
    ...(isServerAdmin && { '': 'Overview', dashboard: 'Dashboard' }),
    ...(hasTenant && { queries: 'Slow queries', space: 'Storage and cardinality' }),
    ...(isServerAdmin && !server.start?.incident && { retention: 'Retention' }),
    ...(session.readsAllData && { limits: 'Limits' }),
    ...(isServerAdmin && { config: 'Configuration' }),
    // It comes last, so that the others stay in place when it appears.
    ...(session.readsAllData && { agents: 'Agents' }),
  }
  const LEVELS = ['debug', 'info', 'warn', 'error']

  let readings = $state.raw<Reading[]>([])
  let fault = $state('')
  let level = $state('')
  let wanted = $state('')

  const view = $derived(route.get('view') in VIEWS ? route.get('view') : Object.keys(VIEWS)[0])
  const agents = ask((signal) => (void route.nowMs, 'agents' in VIEWS ? fetchAgents(signal) : undefined))
  const cluster = ask((signal) => (void route.nowMs, isServerAdmin ? fetchClusterStatus(signal) : undefined))
  const disks = ask((signal) => (void route.nowMs, isServerAdmin ? fetchDisks(signal) : undefined))
  const hasAgents = $derived(Boolean(agents.data?.agents.length) || agents.error !== undefined)
  const tabs = $derived(Object.entries(VIEWS).filter(([name]) => name !== 'agents' || hasAgents || view === name))
  const text = ask((signal) => {
    if (view === 'limits') return fetchTenantLimits(signal)
    return view === 'config' ? fetchConfig(route.get('mode'), signal) : undefined
  })
  const shownText = $derived.by(() => {
    const lines = (text.data ?? '').split('\n')
    const word = wanted.toLowerCase()
    return word ? lines.filter((line) => line.toLowerCase().includes(word)).join('\n') : lines.join('\n')
  })
  const problems = $derived([
    ...diskFindings(disks.data?.disks ?? []),
    ...findings(readings.at(-1)?.samples ?? [], agents.data?.agents ?? [], fault, cluster.data),
  ])

  async function read(): Promise<void> {
    try {
      const samples = withParts(await fetchProcessMetrics())
      readings = [...readings, { ms: Date.now(), samples }].slice(-KEPT)
      fault = ''
    } catch (error) {
      fault = asApiError(error).message
    }
  }

  $effect(() => {
    if (!isServerAdmin) return
    void read()
    fetchLogLevel().then(
      (answer) => (level = /is (\w+)/.exec(answer)?.[1] ?? ''),
      () => (level = ''),
    )
    // A rate needs two readings.
    const second = setTimeout(() => void read(), 1000)
    const timer = setInterval(() => {
      void read()
      agents.again()
      cluster.again()
      disks.again()
    }, ASKED_EVERY_MS)
    return () => {
      clearTimeout(second)
      clearInterval(timer)
    }
  })

  async function changeLevel(next: string): Promise<void> {
    try {
      await setLogLevel(next)
      level = next
      notice.show(`The log level is ${next}.`)
    } catch (error) {
      notice.show(asApiError(error).message)
    }
  }
</script>

<div class="server">
  <div class="row toolbar">
    {#if isServerAdmin}
      <span class="state" class:bad={problems.length > 0}>
        {problems.length > 0 ? 'Needs attention' : readings.length > 0 ? 'Healthy' : '…'}
      </span>
    {/if}
    {#each tabs as [name, title] (name)}
      <button class="button small" aria-pressed={view === name} onclick={() => go({ view: name || null })}>
        {title}{name === 'agents' && agents.data ? ` ${agents.data.agents.length}` : ''}
      </button>
    {/each}
    <span class="gap"></span>
    <span class="dim">Trefoil {server.start?.version ?? ''}</span>
    {#if level}
      <label class="row">
        Log level
        <select class="input" value={level} onchange={(event) => changeLevel(event.currentTarget.value)}>
          {#each LEVELS as one (one)}<option>{one}</option>{/each}
        </select>
      </label>
    {/if}
  </div>

  {#if view === 'agents'}<Agents {agents} />
  {:else if view === 'dashboard'}<History />
  {:else if view === 'queries'}<SlowQueries />
  {:else if view === 'space'}<Space />
  {:else if view === 'retention'}<Retention />
  {:else if view === 'limits' || view === 'config'}
    <div class="row choice">
      <input class="input" type="search" placeholder="Find a setting" aria-label="Find a setting" bind:value={wanted} />
      {#if view === 'config'}
        <button class="button small" aria-pressed={route.get('mode') === ''} onclick={() => go({ mode: null })}>
          In effect
        </button>
        <button class="button small" aria-pressed={route.get('mode') === 'diff'} onclick={() => go({ mode: 'diff' })}>
          Changed from the defaults
        </button>
      {:else}
        <span class="dim">
          Limits of this tenant. They are set under <code>limits_config</code>, and for single tenants in the file that
          <code>runtime_config</code> names.
        </span>
      {/if}
    </div>
    <pre>{text.error?.message ??
        (text.data === undefined ? '…' : shownText.trim() || 'No setting matches the search.')}</pre>
  {:else}<Overview {readings} {problems} disks={disks.data} offersAlerts={cluster.data?.offers_alerts ?? false} />{/if}
</div>

<style>
  .server {
    height: 100%;
    overflow: auto;
    padding: 0 12px 24px;
  }
  .toolbar {
    padding: 10px 0;
    flex-wrap: wrap;
  }
  .state {
    padding: 1px 10px;
    border-radius: 12px;
    background: color-mix(in srgb, var(--leaf) 16%, transparent);
    color: var(--leaf);
    font-weight: 600;
  }
  .state.bad {
    background: color-mix(in srgb, var(--error) 12%, transparent);
    color: var(--error);
  }
  .choice {
    flex-wrap: wrap;
  }
  pre {
    margin-top: 8px;
    padding: 12px;
    border-radius: var(--round);
    background: var(--sunk);
    font: var(--mono);
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
</style>
