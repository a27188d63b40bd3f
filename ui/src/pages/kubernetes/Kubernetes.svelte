<!-- A cluster of Kubernetes, or one of its nodes, namespaces, workloads and pods, at the end of the range. -->
<script lang="ts">
  import { fetchMetricLabelValues, fetchValues } from '../../api/prometheus'
  import { query as ask } from '../../api/query.svelte'
  import CutNote from '../../components/CutNote.svelte'
  import ErrorBox from '../../components/ErrorBox.svelte'
  import Waiting from '../../components/Waiting.svelte'
  import { go, href, route } from '../../state/route.svelte'
  import { percentText } from '../../state/units'
  import { fetchCluster, isIn, SCOPE_NAMES, WHOLE, type Scope } from './cluster'
  import { scopeHref, signalLinks, workloadHref } from './links'
  import Objects from './Objects.svelte'
  import { fetchProblems } from './problems'
  import Problems from './Problems.svelte'
  import { both, matchers, RESOURCES } from './queries'
  import RestartList from './RestartList.svelte'
  import { fetchRestarts } from './restarts'
  import Usage from './Usage.svelte'

  /** Throttling below this share is common, and seldom felt. */
  const THROTTLED_MIN = 0.1
  const METRICS_MAX = 60

  const wantedCluster = $derived(route.get('cluster'))
  const scope = $derived(Object.fromEntries(SCOPE_NAMES.map((name) => [name, route.get(name)])) as Scope)
  const isWhole = $derived(Object.values(scope).every((value) => value === ''))

  const answer = ask(async (signal) => {
    const [{ range }, wanted] = [route, wantedCluster]
    const found = await fetchValues('group by (cluster) (kube_pod_info or kube_node_info)', range.endMs, { signal })
    const names = found.map(({ labels }) => labels.cluster ?? '').sort()
    const name = names.includes(wanted) ? wanted : (names[0] ?? '')
    const of = names.length > 1 ? matchers({ cluster: name }) || 'cluster=""' : ''
    const [cluster, restarts] = await Promise.all([
      fetchCluster(of, range.endMs, signal),
      fetchRestarts(of, range, signal),
    ])
    return { names, name, of, cluster, restarts, problems: await fetchProblems(cluster, of, range.endMs, signal) }
  })
  const findings = $derived(answer.data)
  const of = $derived(findings?.of ?? '')
  const pods = $derived(findings?.cluster.pods.filter((one) => isIn(scope, one)) ?? [])
  const pod = $derived(scope.pod ? pods[0] : undefined)

  const podSelector = $derived(scope.pod && `{${both(of, matchers({ namespace: scope.namespace, pod: scope.pod }))}}`)
  const metrics = ask((signal) =>
    podSelector ? fetchMetricLabelValues('__name__', route.range, podSelector, signal) : undefined,
  )
  const ownMetrics = $derived(metrics.data?.filter((name) => !/^(kube|container|scrape)_|:/.test(name)) ?? [])

  const trail = $derived.by(() => {
    const { node, namespace } = scope
    const owner = pod ?? scope
    const steps = [
      { name: 'Kubernetes', url: scopeHref({}) },
      { name: node, url: scopeHref({ node }) },
      { name: namespace, url: scopeHref({ namespace }) },
      { name: pod?.kind === 'Pod' ? '' : owner.workload, url: workloadHref(owner) },
      { name: scope.pod, url: '' },
    ]
    return steps.filter(({ name }) => name)
  })
</script>

<div class="kubernetes">
  <div class="row wrap">
    {#each trail as { name, url }, at (at)}
      {#if at < trail.length - 1}<a href={url}>{name}</a><span class="dim">/</span>{:else}<h2 style:font-size="15px">
          {name}
        </h2>{/if}
    {/each}
    {#if findings && findings.names.length > 1}
      <select
        class="input"
        aria-label="Cluster"
        value={findings.name}
        onchange={(event) => go({ ...WHOLE, cluster: event.currentTarget.value })}
      >
        {#each findings.names as name (name)}<option value={name}>{name || 'without a name'}</option>{/each}
      </select>
    {/if}
    {#if pod}
      <span class="dim">{pod.phase}{pod.node && ' on'}</span>
      {#if pod.node}<a href={scopeHref({ node: pod.node })}>{pod.node}</a>{/if}
      {#if pod.throttled >= THROTTLED_MIN}
        <span class="level-warn">CPU throttled in {percentText(pod.throttled)} of the periods</span>
      {/if}
    {:else if findings && scope.pod}
      <span class="dim">does not exist at the end of this range</span>
    {/if}
    <span class="gap"></span>
    {#if !isWhole}
      <div class="row" role="group" aria-label="Signals">
        {#each Object.entries(signalLinks(scope, pods, of)) as [name, url] (name)}
          <a class="button" href={url}>{name}</a>
        {/each}
      </div>
    {/if}
  </div>
  <Waiting query={answer} />
  {#if answer.error}<ErrorBox error={answer.error} retry={() => answer.again()} />{/if}
  {#if findings?.names.length === 0}
    <div class="none">
      <h2>No cluster reports its state at the end of this range</h2>
      <p>This page shows nodes, workloads, pods, restarts and OOM kills. It needs one of these sources:</p>
      <ul>
        <li>the agent of the Helm chart;</li>
        <li>any agent with the setting <code>kubernetes_state</code>;</li>
        <li>kube-state-metrics as a scrape target.</li>
      </ul>
      <div class="row wrap">
        <a class="button" href={href('server', { view: 'agents' })}>Check the agents</a>
        <a class="button" href={href('targets')}>Check the scrape targets</a>
      </div>
    </div>
  {:else if findings}
    {#if pod || !scope.pod}<Problems {scope} {findings} />{/if}
    <RestartList {scope} {findings} {of} />
    <div class="row wrap">
      {#each RESOURCES as resource (resource)}<Usage {scope} {resource} {of} />{/each}
    </div>
    {#if !scope.pod}
      {#key JSON.stringify(scope)}<Objects {scope} {findings} />{/key}
    {:else if ownMetrics.length > 0}
      <section class="card" aria-label="Application metrics">
        <h2>Application metrics</h2>
        <div class="row wrap">
          {#each ownMetrics.slice(0, METRICS_MAX) as name (name)}
            <a href={href('metrics', { q: name + podSelector })}>{name}</a>
          {/each}
        </div>
        <CutNote max={METRICS_MAX} total={ownMetrics.length} what="metrics" />
      </section>
    {/if}
  {/if}
</div>

<style>
  .kubernetes {
    height: 100%;
    overflow: auto;
    padding: 10px 12px 24px;
  }
  .kubernetes,
  .kubernetes :global(section) {
    display: grid;
    grid: auto-flow max-content / 100%;
    gap: 6px;
  }
  .kubernetes :global(section) {
    padding: 8px 10px;
    overflow-x: auto;
  }
  .kubernetes :global(:is(p, td) a) {
    text-decoration: underline;
  }
  .none {
    display: grid;
    gap: 8px;
    max-width: 560px;
    margin: 48px auto;
  }
  .none ul {
    padding-left: 20px;
    list-style: disc;
  }
</style>
