<!-- A rule with its alerts, as one row of the table. -->
<script lang="ts">
  import type { Silence } from '../../api/alerts'
  import type { ManagedAlert, ManagerConfig } from '../../api/routing'
  import { deliveryOf } from '../../components/delivery/destination'
  import { go, route } from '../../state/route.svelte'
  import { agoText, dateTimeText } from '../../state/time'
  import { fullCount } from '../../state/units'
  import AlertValue from './AlertValue.svelte'
  import type { PlacedRule } from './causes'
  import { commonLabels } from './rule'
  import {
    instancesOf,
    serviceOf,
    severityOf,
    severityTone,
    statusOf,
    takersText,
    withoutTemplates,
  } from './ruleStatus'
  import { thresholdText } from './value'

  interface Props extends PlacedRule {
    /** Without it, the row does not say whether anybody is notified. */
    config: ManagerConfig | undefined
    silences: Silence[]
    managed: ManagedAlert[]
  }
  let { found, isEffect, config, silences, managed }: Props = $props()

  const { rule, group, key } = $derived(found)
  const isOpen = $derived(route.get('alert') === key)
  const instances = $derived(instancesOf(found, silences, managed))
  const main = $derived(instances[0]?.alert)
  const labelSets = $derived(main ? instances.map(({ alert }) => alert.labels) : [commonLabels(rule)])
  const status = $derived(statusOf(found, instances))
  const severity = $derived(severityOf(found))
  const takers = $derived(takersText(instances))
  const annotations = $derived(main?.annotations ?? rule.annotations ?? {})
  const summary = $derived(
    withoutTemplates(annotations.summary || annotations.description || annotations.message || ''),
  )
  const services = $derived([...new Set(labelSets.map(serviceOf))].filter(Boolean).join(', '))
  const isLost = $derived(config && rule.type === 'alerting' && deliveryOf(config, labelSets, !group).isUnheard)

  /** Opening the panel is a step in the history, so that Back closes it on a phone. */
  const open = () => go({ alert: key }, { replace: route.get('alert') !== '' })

  const reveal = (row: HTMLElement) => row.scrollIntoView({ block: 'nearest' })
</script>

<!-- The keyboard reaches the button, whose click bubbles up to the row. -->
<tr data-rule={rule.name} aria-current={isOpen || undefined} onclick={open} {@attach isOpen && reveal}>
  <td><span class="badge" data-tone={status.tone}>{status.text}</span></td>
  <td class={['name', { effect: isEffect }]}>
    <div class="row wrap">
      <button class="row-title cut">{rule.name || 'Unnamed'}</button>
      {#if rule.health === 'err'}<span class="badge" data-tone="error" title={rule.lastError}> Evaluation fails </span>
      {:else if rule.lastError && !rule.blind?.length}<span class="badge" data-tone="warn" title={rule.lastError}>
          Warning
        </span>{/if}
      {#if rule.blind?.length}<span class="badge" data-tone="warn" title={rule.blind[0]?.summary}>Blind</span>{/if}
      {#if isLost}<span class="badge" data-tone="warn">Reaches nobody</span>{/if}
      {#if takers}<span class="badge" data-tone="info" title="By {takers}">Acknowledged</span>{/if}
    </div>
    {#if summary}<p class="caption cut">{summary}</p>{/if}
  </td>
  <td class="if-wide">
    {#if severity}<span class="row"><span class="dot" data-tone={severityTone(severity)}></span>{severity}</span>{/if}
  </td>
  <td class="if-wide">
    <p class="services cut">{services}</p>
    {#if instances.length > 1}<p class={{ caption: services }}>{fullCount(instances.length)} instances</p>{/if}
  </td>
  <td class="if-medium">
    {#if main?.value}<AlertValue {rule} alert={main} isStacked />
    {:else if rule.type === 'alerting'}<span class="dim">{thresholdText(rule, 'Fires if ')}</span>{/if}
  </td>
  <td class="number dim">
    {#if main?.activeAt}
      {const sinceMs = $derived(Date.parse(main.activeAt))}
      <time datetime={main.activeAt} title={dateTimeText(sinceMs, route.zone)}>{agoText(sinceMs, route.nowMs)}</time>
    {/if}
  </td>
</tr>

<style>
  tr {
    height: 44px;
    white-space: nowrap;
    cursor: pointer;
  }
  .name {
    width: 100%;
    max-width: 0;
  }
  .effect::before {
    content: '↳' / '';
    float: left;
    color: var(--dim);
  }
  .effect > * {
    margin-left: var(--space-5);
  }
  .wrap {
    row-gap: 0;
  }
  .services {
    max-width: 24ch;
  }
</style>
