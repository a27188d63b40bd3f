<!-- Ingestion, what it costs, who sends most, and what is wrong. -->
<script lang="ts">
  import { fetchMembers, fetchServices } from '../../api/administration'
  import type { ClusterDisks } from '../../api/disks'
  import { query as ask } from '../../api/query.svelte'
  import GuideLink from '../../components/GuideLink.svelte'
  import KeyFigure from '../../components/KeyFigure.svelte'
  import Spark from '../../components/Spark.svelte'
  import { route } from '../../state/route.svelte'
  import { agoText } from '../../state/time'
  import {
    bytesText,
    countText,
    fullCount,
    percentText,
    rateText,
    secondsText,
    shortCount,
    threeDigits,
  } from '../../state/units'
  import Disks from './Disks.svelte'
  import {
    ingestRate,
    KEPT,
    quantile,
    rate,
    ratesBy,
    STORED_SAMPLES,
    sumBy,
    sumOf,
    type Finding,
    type Reading,
  } from './readings'

  interface Props {
    readings: Reading[]
    problems: Finding[]
    disks?: ClusterDisks | undefined
  }
  let { readings, problems, disks }: Props = $props()

  const TENANTS_MAX = 20

  const services = ask((signal) => (void route.nowMs, fetchServices(signal)))
  const members = ask((signal) => (void route.nowMs, fetchMembers(signal)))

  const memberCount = $derived(members.data?.length ?? 0)
  const latest = $derived(readings.at(-1)?.samples ?? [])
  const incoming = $derived(
    [
      { title: 'Log lines', name: 'loki_distributor_lines_received_total', format: shortCount },
      { title: 'Log bytes', name: 'loki_distributor_bytes_received_total', format: bytesText },
      { title: 'Metric samples', name: STORED_SAMPLES, format: shortCount },
      { title: 'Spans', name: 'tempo_distributor_spans_received_total', format: shortCount },
    ].map((one) => {
      const history = ratesBy(readings, one.name)
      // Bars keep their width while the history grows.
      const missing = new Array<null>(Math.max(0, KEPT - 1 - history.length)).fill(null)
      return { ...one, now: ingestRate(readings, one.name), history: [...missing, ...history] }
    }),
  )
  const latency = $derived(
    quantile(latest, 'loki_request_duration_seconds', 0.95, (labels) => /query|search|traces/.test(labels.route ?? '')),
  )
  const cpu = $derived(rate(readings, 'process_cpu_seconds_total'))
  const memory = $derived(sumOf(latest, 'process_resident_memory_bytes'))
  const blockBytes = $derived(sumBy(latest, 'trefoil_store_catalogue_bytes', 'form'))
  const rawBytes = $derived(blockBytes.get('raw') ?? 0)
  const storedBytes = $derived(blockBytes.get('stored') ?? 0)
  /** Whether the node knows the size of each signal that has blocks. It may hold only a part of a large catalogue. */
  const isSizeKnown = $derived.by(() => {
    const sizes = sumBy(latest, 'trefoil_store_catalogue_bytes', 'signal')
    return [...sumBy(latest, 'trefoil_store_blocks', 'signal')].every(([signal, count]) => !count || sizes.get(signal))
  })
  const unstored = $derived(sumOf(latest, 'trefoil_store_head_bytes'))
  const failures = $derived(sumOf(latest, 'loki_objstore_bucket_operation_failures_total'))
  const hits = $derived(sumOf(latest, 'trefoil_bucket_cache_hits_total'))
  const misses = $derived(sumOf(latest, 'trefoil_bucket_cache_misses_total'))

  interface Cost {
    title: string
    figure: string
    note: string
  }
  const costs = $derived.by(() => {
    const found: Cost[] = []
    const requests = fullCount(sumOf(latest, 'loki_request_duration_seconds_count'))
    if (memory > 0) found.push({ title: 'Memory', figure: bytesText(memory), note: 'held by the process' })
    if (memory > 0)
      found.push({ title: 'CPU', figure: cpu === undefined ? '…' : `${threeDigits(cpu)} cores`, note: 'in use' })
    found.push({
      title: 'Query latency',
      figure: latency === undefined ? '–' : `≤ ${secondsText(latency)}`,
      note: `p95; ${requests} requests in total`,
    })
    found.push({
      title: 'Stored in blocks',
      figure: isSizeKnown ? bytesText(storedBytes) : countText(sumOf(latest, 'trefoil_store_blocks'), 'block'),
      note: !isSizeKnown
        ? 'this node has not read all their sizes'
        : storedBytes > 0
          ? `${bytesText(rawBytes)} uncompressed; compression ratio ${threeDigits(rawBytes / storedBytes)}`
          : `nothing yet; ${bytesText(unstored)} wait in memory and in the WAL`,
    })
    const reads = hits + misses > 0 ? `; ${percentText(hits / (hits + misses))} of reads came from the cache` : ''
    found.push({
      title: 'Requests to the bucket',
      figure: shortCount(sumOf(latest, 'loki_objstore_bucket_operations_total')),
      note: `${shortCount(failures)} failed${reads}`,
    })
    return found
  })

  const tenants = $derived.by(() => {
    const [lines, bytes] = ['lines', 'bytes'].map((what) =>
      sumBy(latest, `loki_distributor_${what}_received_total`, 'tenant'),
    )
    const samples = sumBy(latest, 'cortex_distributor_received_samples_total', 'user')
    const series = sumBy(latest, 'cortex_ingester_memory_series', 'user')
    const spans = sumBy(latest, 'tempo_distributor_spans_received_total', 'tenant')
    const names = new Set([lines, samples, spans].flatMap((one) => [...(one?.keys() ?? [])]))
    return [...names]
      .map((name) => ({
        name,
        lines: lines?.get(name) ?? 0,
        bytes: bytes?.get(name) ?? 0,
        samples: samples.get(name) ?? 0,
        series: series.get(name) ?? 0,
        spans: spans.get(name) ?? 0,
      }))
      .sort((a, b) => b.bytes - a.bytes || b.samples - a.samples)
  })
  const parts = $derived(
    (services.data ?? '')
      .split('\n')
      .filter(Boolean)
      .map((line) => line.split(' => ')),
  )
</script>

{#each problems as { title, help, guide }, at (at)}
  <div class="callout" data-tone="error" role="alert">
    <strong>{title}</strong>
    <p>{help}</p>
    <GuideLink section={guide} />
  </div>
{/each}
<h2>Ingestion</h2>
{#if memberCount > 1}
  <p class="callout">
    Except for the stored blocks, the numbers on this page describe only the node that served the request. The cluster
    has {memberCount} ingesters.
  </p>
{/if}
<div class="card-grid">
  {#each incoming as one (one.name)}
    <div class="card padded vstack">
      <KeyFigure
        label={one.title}
        value={one.now === undefined ? '…' : one.format === shortCount ? rateText(one.now) : `${one.format(one.now)}/s`}
        note="{one.format(sumOf(latest, one.name))} since the start"
      />
      <Spark values={one.history} width={160} height={28} label="{one.title} over the last minutes" />
    </div>
  {/each}
</div>
<h2>Resources</h2>
<div class="card-grid">
  {#each costs as { title, figure, note } (title)}
    <div class="card padded"><KeyFigure label={title} value={figure} {note} /></div>
  {/each}
</div>
{#if disks && disks.disks.length > 0}<Disks {...disks} />{/if}
{#if tenants.length > 1}
  <section class="card">
    <h2 class="card-heading">Tenants, the largest first</h2>
    <table class="data">
      <thead>
        <tr>
          <th>Tenant</th>
          <th class="number">Log lines</th>
          <th class="number">Log bytes</th>
          <th class="number">Samples</th>
          <th class="number">Active series</th>
          <th class="number">Spans</th>
        </tr>
      </thead>
      <tbody>
        {#each tenants.slice(0, TENANTS_MAX) as one, at (at)}
          <tr>
            <td>{one.name}</td>
            <td class="number">{shortCount(one.lines)}</td>
            <td class="number">{bytesText(one.bytes)}</td>
            <td class="number">{shortCount(one.samples)}</td>
            <td class="number">{shortCount(one.series)}</td>
            <td class="number">{shortCount(one.spans)}</td>
          </tr>
        {/each}
      </tbody>
    </table>
  </section>
{/if}
{#if memberCount > 1}
  <section class="card">
    <h2 class="card-heading">Cluster members</h2>
    <table class="data">
      <thead><tr><th>Name</th><th>State</th><th>Address</th><th>Zone</th><th>Last heartbeat</th></tr></thead>
      <tbody>
        {#each members.data ?? [] as one, at (at)}
          <tr>
            <td>{one.id}</td>
            <td>
              <span class="badge" data-tone={one.state === 'ACTIVE' ? 'good' : 'error'}>{one.state.toLowerCase()}</span>
            </td>
            <td class="mono">{one.address}</td>
            <td>{one.zone || '–'}</td>
            <td>{agoText(Date.parse(one.timestamp), Date.now())}</td>
          </tr>
        {/each}
      </tbody>
    </table>
  </section>
{/if}
<h2>Components</h2>
<ul class="row wrap">
  {#each parts as [name, state] (name)}
    <li class="badge" data-tone={state === 'Running' ? undefined : 'error'}>{name} {state?.toLowerCase()}</li>
  {/each}
</ul>
