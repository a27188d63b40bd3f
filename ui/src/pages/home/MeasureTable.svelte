<!-- Measures of hosts, containers and programs, with the highest value of each. -->
<script lang="ts">
  import { query as ask } from '../../api/query.svelte'
  import DataSection from '../../components/DataSection.svelte'
  import { href } from '../../state/route.svelte'
  import type { TimeRange } from '../../state/time'
  import { fullCount } from '../../state/units'
  import { fetchReadings, type Reading } from './measures'
  import { minutely } from './minutely'

  let { range }: { range: TimeRange } = $props()

  const keep = minutely<Reading[]>()
  const readings = ask((signal) => keep('', () => fetchReadings(range, signal)))
</script>

{#if readings.error || readings.data?.length}
  <DataSection title="Top resource usage" query={readings} empty={false}>
    <table class="data">
      <thead>
        <tr>
          <th>Metric</th>
          <th class="number">Max</th>
          <th>Top series</th>
          <th class="number optional">Median</th>
          <th class="number optional">Series</th>
        </tr>
      </thead>
      <tbody>
        {#each readings.data ?? [] as one, at (at)}
          <tr>
            <td><a href={href('metrics', { q: one.query })}><b>{one.title}</b></a></td>
            <td class="number">{one.format(one.highest)}</td>
            <td class="long cut">{one.who}</td>
            <td class="number optional">{one.format(one.median)}</td>
            <td class="number optional">{fullCount(one.series)}</td>
          </tr>
        {/each}
      </tbody>
    </table>
  </DataSection>
{/if}
