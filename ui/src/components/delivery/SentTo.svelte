<!-- The receivers that get the alerts of a rule, with a warning if nobody is notified. -->
<script lang="ts">
  import type { ManagerConfig } from '../../api/routing'
  import type { Labels } from '../../api/series'
  import { href } from '../../state/route.svelte'
  import { destinationOf, isDiscardedOnPurpose, notifies } from './destination'
  import { labelsText } from './routing'

  interface Props {
    config: ManagerConfig
    /** The labels of each alert. */
    alerts: Labels[]
    /** Whether the query can add further labels. */
    isPrediction: boolean
  }
  let { config, alerts, isPrediction }: Props = $props()

  const { routing, hasExternal, externalLabels } = $derived(config)
  const found = $derived(
    alerts
      .map((own) => ({ ...externalLabels, ...own }))
      .map((labels) => ({ labels, ...destinationOf(routing.route, labels) })),
  )
  const reached = $derived(
    [...new Set(found.flatMap((one) => one.receivers))].filter((name) => notifies(routing, name)),
  )
  const targets = $derived([...reached, ...(hasExternal ? ['an external Alertmanager'] : [])])
  const lost = $derived(
    found.find(
      (one) => !one.receivers.some((name) => reached.includes(name)) && !isDiscardedOnPurpose(routing, one.labels),
    ),
  )
  const dependsOn = $derived(isPrediction ? (found[0]?.dependsOn ?? []) : [])
</script>

<p class="dim">
  {#if targets.length > 0}Notifications go to {targets.join(', ')}.
  {:else if !lost}The route discards this alert.{/if}
  {#if lost && !hasExternal}
    <span class="level-warn">
      ⚠ Nobody is notified{reached.length > 0 ? ' of some alerts' : ''}: the receiver “{lost.receivers[0]}” has no
      destination yet.
    </span>
  {/if}
  {#if dependsOn.length > 0}Alerts with the label {dependsOn.join(' or ')} may go elsewhere.{/if}
  <a
    href={href('alerts', { view: 'routes', labels: labelsText((lost ?? found[0])?.labels ?? {}) })}
    target={isPrediction ? '_blank' : undefined}
  >
    Show the route
  </a>
</p>

<style>
  a {
    text-decoration: underline;
  }
</style>
