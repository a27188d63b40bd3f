<!-- The first unresolved error groups of a service, or of all services. -->
<script lang="ts">
  import { fetchErrors, type ErrorGroup } from '../api/errors'
  import type { Scope } from '../api/findings'
  import { query as ask } from '../api/query.svelte'
  import { href, route } from '../state/route.svelte'
  import { agoText } from '../state/time'
  import { fullCount } from '../state/units'
  import CutNote from './CutNote.svelte'
  import DataSection from './DataSection.svelte'
  import { VARIANT_HINT, variantsOf } from './errorTexts'
  import { filters, serviceUrl } from './serviceLinks'

  interface Props {
    scope: Scope
    title?: string
    keeps?: (group: ErrorGroup) => boolean
  }
  let { scope, title = 'Errors', keeps = () => true }: Props = $props()

  const SHOWN_MAX = 6

  const answer = ask((signal) => {
    const { range, ...filter } = scope
    return fetchErrors(range, filter, signal)
  })
  const groups = $derived(
    answer.data?.errors.filter((one) => one.state !== 'resolved' && one.state !== 'ignored' && keeps(one)) ?? [],
  )
  const variants = $derived(variantsOf(groups))
</script>

<DataSection
  {title}
  query={answer}
  empty={groups.length === 0 &&
    `No unresolved errors in ${answer.data?.coveredSinceMs ? 'the time that was read' : 'this range'}.`}
  note={answer.data?.notes.join(' ')}
  link={{ text: 'All errors', url: href('errors', { service: scope.service, ...filters() }) }}
>
  <table class="data">
    <thead>
      <tr>
        <th>Error</th>
        {#if !scope.service}<th>Service</th>{/if}
        <th class="number">Count</th>
        <th class="number optional">Last seen</th>
      </tr>
    </thead>
    <tbody>
      {#each groups.slice(0, SHOWN_MAX) as group, at (at)}
        <tr>
          <td class="long cut" title={group.message}>
            {#if group.isNew || group.state === 'regressed'}
              <span class="badge" data-tone={group.isNew ? 'warn' : 'error'}>{group.isNew ? 'New' : 'Regressed'}</span>
            {/if}
            <a href={href('errors', { service: group.service, id: group.id, ...filters() })}>
              <b>{group.type}</b>
              {group.message}
              {#if group.topFrame}<span class="caption mono">{group.topFrame}</span>{/if}
            </a>
            {#if variants.has(group)}<span class="badge" title={VARIANT_HINT}>{variants.get(group)}</span>{/if}
          </td>
          {#if !scope.service}<td><a href={serviceUrl(group.service)}>{group.displayName}</a></td>{/if}
          <td class="number">{fullCount(group.count)}</td>
          <td class="number optional">{agoText(group.lastSeenMs, route.nowMs)}</td>
        </tr>
      {/each}
    </tbody>
  </table>
  <CutNote max={SHOWN_MAX} total={groups.length} what="unresolved errors" />
</DataSection>
