<!-- Alerts that fire now, each with the way to its rule. -->
<script lang="ts">
  import { fetchRules, fetchSilences, type Silence } from '../api/alerts'
  import { query as ask } from '../api/query.svelte'
  import { fetchManagedAlerts, type ManagedAlert } from '../api/routing'
  import { loadPart } from '../state/parts'
  import { href, route } from '../state/route.svelte'
  import { agoText } from '../state/time'
  import { rulesOf, unsilenced, withPostedAlerts } from '../api/alertRules'

  /** With `service`, only the alerts whose labels name it. With `names`, only those of these rules. */
  let { service = '', names }: { service?: string; names?: string[] } = $props()

  const SHOWN_MAX = 6
  const SERVICE_LABELS = ['service_name', 'service', 'app', 'job']

  const groups = ask((signal) => (void route.nowMs, fetchRules(signal)))
  // A server without an Alertmanager has no silences.
  const silences = ask((signal) => (void route.nowMs, fetchSilences(signal).catch((): Silence[] => [])))
  const managed = ask((signal) => (void route.nowMs, fetchManagedAlerts(signal).catch((): ManagedAlert[] => [])))
  const firing = $derived(
    withPostedAlerts(rulesOf(groups.data ?? []), managed.data ?? []).flatMap(({ rule, key }) => {
      const alerts = unsilenced(rule, silences.data ?? [], 'firing').filter(
        ({ labels }) => !service || SERVICE_LABELS.some((name) => labels[name]?.split('/').at(-1) === service),
      )
      return alerts[0] && (!names || names.includes(rule.name))
        ? [{ rule, key, count: alerts.length, alert: alerts[0] }]
        : []
    }),
  )
  const count = $derived(firing.reduce((sum, one) => sum + one.count, 0))
</script>

{#if groups.error}
  <p class="firing">The alerts could not be read: {groups.error.message}</p>
{:else if silences.data && count > 0}
  <div class="firing" role="status">
    <strong>{count} {count === 1 ? 'alert is firing' : 'alerts are firing'}</strong>
    {#each firing.slice(0, SHOWN_MAX) as { rule, key, count, alert } (key)}
      <span class="row wrap one">
        <a href={href('alerts', { alert: key })}>{rule.name || 'Unnamed'}{count > 1 ? ` (${count})` : ''}</a>
        {#if alert.value}
          {#await loadPart(() => import('../pages/alerts/AlertValue.svelte')) then part}
            {#if part}<part.default {rule} {alert} readsRows={false} />{/if}
          {/await}
        {/if}
        {#if alert.activeAt}<span class="dim">{agoText(Date.parse(alert.activeAt), route.nowMs)}</span>{/if}
      </span>
    {/each}
    {#if firing.length > SHOWN_MAX}<a href={href('alerts')}>all</a>{/if}
  </div>
{/if}

<style>
  .firing {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 4px 24px;
    margin-bottom: 8px;
    padding: 6px 12px;
    border-left: 3px solid var(--error);
    background: color-mix(in srgb, var(--error) 8%, var(--card));
  }
  .one {
    row-gap: 0;
  }
</style>
