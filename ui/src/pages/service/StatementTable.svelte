<!-- The database statements on which a service spends the most time. -->
<script lang="ts">
  import { query as ask } from '../../api/query.svelte'
  import DataSection from '../../components/DataSection.svelte'
  import { orDash } from '../../components/figures'
  import { href } from '../../state/route.svelte'
  import { fullCount, secondsText } from '../../state/units'
  import { fetchStatements, RECENT_MINUTES } from './details'
  import type { Requests } from './requests'

  let { requests }: { requests: Requests } = $props()

  const SHOWN_MAX = 10

  const statements = ask((signal) => fetchStatements(requests, signal))
  const all = $derived(statements.data ?? [])
  const note = $derived(
    (requests.family ? `Only the last ${RECENT_MINUTES} minutes of the range were read. ` : '') +
      (all.length > SHOWN_MAX
        ? `The ${SHOWN_MAX} of ${all.length} statements with the most total time are shown.`
        : ''),
  )
</script>

<DataSection
  title="Slow statements"
  query={statements}
  empty={all.length === 0 && 'No database spans were found.'}
  {note}
>
  <table class="data">
    <thead>
      <tr>
        <th>Statement</th>
        <th class="number optional">Calls</th>
        <th class="number">Mean</th>
        <th class="number optional">Max</th>
        <th class="number">Total</th>
      </tr>
    </thead>
    <tbody>
      {#each all.slice(0, SHOWN_MAX) as { text, query, calls, totalS, maxS }, at (at)}
        <tr>
          <td class="long cut mono" title={text}><a href={href('traces', { q: query })}>{text}</a></td>
          <td class="number optional">{fullCount(calls)}</td>
          <td class="number">{secondsText(totalS / calls)}</td>
          <td class="number optional">{orDash(maxS, secondsText)}</td>
          <td class="number">{secondsText(totalS)}</td>
        </tr>
      {/each}
    </tbody>
  </table>
</DataSection>
