<!-- The recent figures of each service, causes first. The small charts of a column share one scale. -->
<script lang="ts">
  import { deployments } from '../../api/deployments.svelte'
  import {
    displayNameOf,
    hasData,
    rolesOf,
    withDisplayNames,
    type NamedService,
    type Report,
    type ServiceSummary,
  } from '../../api/findings'
  import { server } from '../../api/info.svelte'
  import { orDash, perSecondText } from '../../components/figures'
  import { errorLogsQuery, logsQuery, requestsUrl, serviceUrl, slowLinesUrl } from '../../components/serviceLinks'
  import Spark from '../../components/Spark.svelte'
  import { href } from '../../state/route.svelte'
  import { percentText, secondsText } from '../../state/units'
  import { shareToneOf, toneOf } from './health'
  import { recentWindowText } from './recentWindow'
  import { SHARE_SCALE_MIN } from './totals'

  interface Props {
    report: Report
    /** Part of the names that are shown. */
    wanted: string
  }
  let { report, wanted = $bindable() }: Props = $props()

  type Figure = Exclude<keyof ServiceSummary, keyof NamedService | 'hasSpans' | 'accessLog'>
  interface Column {
    key: Figure
    title: string
    /** The figure that tells whether a service has this signal. */
    signal: Figure
    format: (value: number) => string
    url: (service: ServiceSummary) => string
  }

  const ROWS_MAX = 15
  /** Widths of the table in pixels from which it has room for all columns, for the charts of requests, and for all charts. */
  const [COLUMNS_PX, SOME_SPARKS_PX, ALL_SPARKS_PX] = [480, 600, 1000]

  /** The spans of its requests. The page of the service shows the requests of any other source. */
  const spansUrl = (service: ServiceSummary, condition = '') =>
    server.start?.newestNs.traces && service.hasSpans ? requestsUrl(service, condition) : serviceUrl(service)
  const linesUrl = (service: ServiceSummary) => href('logs', { q: logsQuery(service) })
  const [REQUESTS, LOGS] = ['requestsPerSecond', 'linesPerSecond'] as const
  const COLUMNS: Column[] = [
    {
      key: REQUESTS,
      title: 'Requests',
      signal: REQUESTS,
      format: perSecondText,
      url: (one) => (one.accessLog ? linesUrl(one) : spansUrl(one)),
    },
    {
      key: 'failedShare',
      title: 'Failed',
      signal: REQUESTS,
      format: percentText,
      url: (one) =>
        one.accessLog ? href('logs', { q: one.accessLog.failedRequests }) : spansUrl(one, 'status = error'),
    },
    {
      key: 'p95Seconds',
      title: 'p95',
      signal: REQUESTS,
      format: secondsText,
      url: (one) =>
        one.accessLog && hasData(one.p95Seconds)
          ? slowLinesUrl(one)
          : spansUrl(one, `duration > ${(0.8 * (one.p95Seconds.recent ?? 0)).toFixed(3)}s`),
    },
    {
      key: LOGS,
      title: 'Logs',
      signal: LOGS,
      format: perSecondText,
      url: linesUrl,
    },
    {
      key: 'errorLineShare',
      title: 'Error logs',
      signal: LOGS,
      format: percentText,
      url: (one) => href('logs', { q: errorLogsQuery(one) }),
    },
  ]

  let order = $state<Figure>()
  let showsAll = $state(false)
  let width = $state(0)

  const { range } = $derived(report.scope)
  const findings = $derived(report.findings.map(withDisplayNames))
  const roles = $derived(rolesOf(findings))
  const columns = $derived.by(() => {
    const sent = COLUMNS.filter(({ signal }) => report.services.some((one) => hasData(one[signal])))
    const isMain = ({ signal }: Column) => signal === sent[0]?.signal
    return sent
      .filter((column) => isMain(column) || width >= COLUMNS_PX)
      .map((column) => {
        const isShare = column.format === percentText
        const peaks = report.services.map((one) => Math.max(0, ...one[column.key].values.map((value) => value ?? 0)))
        const hasSpark = width >= (isMain(column) ? SOME_SPARKS_PX : ALL_SPARKS_PX)
        return { ...column, isShare, hasSpark, max: Math.max(isShare ? SHARE_SCALE_MIN : 0, ...peaks) }
      })
  })
  const matching = $derived.by(() => {
    const involved = findings.flatMap(({ service, affected }) => [service, ...affected])
    const named = [...new Set([...roles.keys(), ...involved])]
    const ranks = new Map(named.map((name, at) => [name, at]))
    const rank = (one: ServiceSummary) => (order ? 0 : (ranks.get(displayNameOf(one)) ?? ranks.size))
    const value = (one: ServiceSummary) => one[order ?? REQUESTS].recent ?? -1
    return report.services
      .filter((one) => displayNameOf(one).toLowerCase().includes(wanted.trim().toLowerCase()))
      .sort((a, b) => rank(a) - rank(b) || value(b) - value(a) || a.name.localeCompare(b.name))
  })
  const shown = $derived(showsAll ? matching : matching.slice(0, ROWS_MAX))

  $effect(() => deployments.load(range))
  const marksOf = (name: string) =>
    deployments
      .in(range)
      .filter(({ service, displayName }) => (displayName ?? service) === name)
      .map(({ timeMs }) => (timeMs - range.startMs) / (range.endMs - range.startMs))
</script>

<section class="card" aria-label="Services" bind:clientWidth={width}>
  <div class="card-heading">
    <h2>Services</h2>
    <span class="caption gap">{report.services.length} in total, over {recentWindowText(report)}</span>
    <input class="input" type="search" placeholder="Find a service" aria-label="Find a service" bind:value={wanted} />
    <a
      class="button"
      href={href('logs', { view: 'differs', vs: 'before' })}
      title="Compares the logs of this range with those of the range before"
    >
      What changed?
    </a>
  </div>
  <table class="data">
    <thead>
      <tr>
        <th><button title="Sort by findings" onclick={() => (order = undefined)}>Service</button></th>
        {#each columns as { key, title, hasSpark } (key)}
          <th class="number" aria-sort={order === key ? 'descending' : undefined}>
            <button onclick={() => (order = key)}>{title}{order === key ? ' ↓' : ''}</button>
          </th>
          {#if hasSpark}<th class="spark"><span class="hidden">Trend of {title}</span></th>{/if}
        {/each}
      </tr>
    </thead>
    <tbody>
      {#each shown as one (displayNameOf(one))}
        {const name = $derived(displayNameOf(one))}
        {const role = $derived(roles.get(name))}
        {const marks = $derived(marksOf(name))}
        <tr>
          <td class="name cut" title={role ? `${name}: ${role}` : name}>
            <i class="dot" data-tone={toneOf(one, role)}></i><a class="row-title" href={serviceUrl(one)}>{name}</a>
          </td>
          {#each columns as { key, title, signal, format, url, isShare, hasSpark, max } (key)}
            {const { recent, values } = $derived(one[key])}
            {const isSent = $derived(hasData(one[signal]))}
            <td class="number" data-tone={isShare && isSent ? shareToneOf(recent) : undefined}>
              {#if isSent}<a href={url(one)}>{orDash(recent, format)}</a>{:else}<span class="dim">–</span>{/if}
            </td>
            {#if hasSpark}
              <td class="spark">
                {#if isSent}
                  <Spark
                    {values}
                    {max}
                    {marks}
                    width={width >= ALL_SPARKS_PX ? 96 : Math.round(width / 15)}
                    colour="var({isShare ? '--bar-error' : '--bar-info'})"
                    label="{title} over the range, on a scale to {format(max)}"
                  />
                {/if}
              </td>
            {/if}
          {/each}
        </tr>
      {:else}
        <tr><td colspan={1 + 2 * columns.length} class="dim">No service matches the search.</td></tr>
      {/each}
    </tbody>
  </table>
  {#if matching.length > ROWS_MAX}
    <p class="card-heading">
      <button class="button small" onclick={() => (showsAll = !showsAll)}>
        {showsAll ? `Show the first ${ROWS_MAX}` : `Show all ${matching.length} services`}
      </button>
    </p>
  {/if}
</section>

<style>
  section {
    overflow: clip;
  }
  input {
    width: 140px;
  }
  table.data th {
    position: static;
  }
  table.data td.spark {
    width: 0;
    padding-inline: var(--space-1) var(--space-2);
  }
  td {
    white-space: nowrap;
  }
  .number a {
    color: inherit;
  }
  .name {
    width: 24%;
    max-width: 0;
  }
  .dot {
    margin-right: var(--space-2);
  }
  td[data-tone] {
    color: var(--tone);
    font-weight: 600;
  }
  @media (max-width: 720px) {
    .name {
      width: 45%;
    }
    .gap {
      flex-basis: 60%;
    }
    input {
      flex: 1;
    }
  }
</style>
