<!-- The callers of a service, or its dependencies. -->
<script lang="ts">
  import type { Query } from '../../api/query.svelte'
  import { PEER_TITLES, type Call } from '../../components/callSample'
  import DataSection from '../../components/DataSection.svelte'
  import { orDash, perSecondText } from '../../components/figures'
  import { callUrl, serviceUrl } from '../../components/serviceLinks'
  import { percentText, secondsText } from '../../state/units'

  interface Props {
    service: string
    calls: Query<Call[]>
    /** Stands in for the answer of `calls`. */
    rows?: Call[]
    /** The end of the calls that is listed. */
    end: 'from' | 'to'
  }
  let { service, calls, rows, end }: Props = $props()

  const SHOWN_MAX = 50

  const own = $derived(
    (rows ?? calls.data ?? [])
      .filter((call) => (end === 'to' ? call.from === service : call.from !== service))
      .sort((a, b) => b.perSecond * b.failedShare - a.perSecond * a.failedShare || b.perSecond - a.perSecond),
  )
  const note = $derived(
    (own.some((call) => call.isEstimate) ? 'Rows with ≈ are estimated from a sample of traces. ' : '') +
      (own.some((call) => !call.isEstimate) ? 'Percentiles of counted calls are estimated from histograms. ' : '') +
      (own.length > SHOWN_MAX ? `The first ${SHOWN_MAX} of ${own.length} are shown.` : ''),
  )
</script>

<DataSection
  title={end === 'from' ? 'Callers' : 'Dependencies'}
  query={calls}
  empty={own.length === 0 && 'No calls were found in the traces of this range.'}
  {note}
>
  <table class="data">
    <thead>
      <tr>
        <th>Name</th>
        <th class="number">Calls</th>
        <th class="number">Failed</th>
        <th class="number">p95</th>
      </tr>
    </thead>
    <tbody>
      {#each own.slice(0, SHOWN_MAX) as call, at (at)}
        <tr>
          <td class="long cut" title={call[end]}>
            <a href={serviceUrl(call[end])}><b>{call[end]}</b></a>
            {#if end === 'to' && call.kind !== 'service'}<span class="dim">{PEER_TITLES[call.kind]}</span>{/if}
          </td>
          <td class="number">
            <a href={callUrl(call, false)}>
              {call.isEstimate ? '≈ ' : ''}{orDash(call.perSecond || null, perSecondText)}
            </a>
          </td>
          <td class="number"><a href={callUrl(call, true)}>{percentText(call.failedShare)}</a></td>
          <td class="number">{call.p95Sign ?? ''} {orDash(call.p95S || null, secondsText)}</td>
        </tr>
      {/each}
    </tbody>
  </table>
</DataSection>
