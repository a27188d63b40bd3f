<!-- Firing and pending alerts whose names and labels fit the panel. -->
<script lang="ts">
  import { fetchRules } from '../../../api/alerts'
  import { query as ask } from '../../../api/query.svelte'
  import { fetchManagedAlerts, type ManagedAlert } from '../../../api/routing'
  import { href, route } from '../../../state/route.svelte'
  import { agoText } from '../../../state/time'
  import { rulesOf, withPostedAlerts } from '../../../api/alertRules'
  import type { Panel } from '../model'
  import { interpolate, type Values } from '../variables'
  import { matchersOf } from './alertMatchers'

  let { panel, values }: { panel: Panel; values: Values } = $props()

  const rules = ask((signal) => (void route.nowMs, fetchRules(signal)))
  // A server without an Alertmanager has only the alerts of its rules.
  const managed = ask((signal) => (void route.nowMs, fetchManagedAlerts(signal).catch((): ManagedAlert[] => [])))
  const name = $derived(interpolate(String(panel.options?.alertName ?? ''), values).toLowerCase())
  const fits = $derived(matchersOf(interpolate(String(panel.options?.alertInstanceLabelFilter ?? ''), values)))
  const alerts = $derived(
    withPostedAlerts(rulesOf(rules.data ?? []), managed.data ?? [])
      .flatMap(({ rule }) => (rule.alerts ?? []).map((alert) => ({ rule, alert })))
      .filter(({ rule, alert }) => rule.name.toLowerCase().includes(name) && fits(alert.labels))
      .sort((a, b) => a.alert.state.localeCompare(b.alert.state))
      .slice(0, Number(panel.options?.maxItems ?? 100)),
  )
</script>

<ul>
  {#each alerts as { rule, alert }, at (at)}
    <li>
      <b class={alert.state === 'firing' ? 'level-error' : 'level-warn'}>{alert.state === 'firing' ? '●' : '◐'}</b>
      <a class="cut" href={href('alerts')}>{rule.name}</a>
      <span class="dim">
        {alert.state}{alert.activeAt ? ` · ${agoText(Date.parse(alert.activeAt), Date.now())}` : ''}
      </span>
    </li>
  {:else}<li class="dim">{rules.error?.message ?? (rules.data ? 'No alerts.' : '')}</li>{/each}
</ul>

<style>
  ul {
    height: 100%;
    overflow: auto;
    padding: 4px 12px;
  }
  li {
    display: flex;
    gap: 8px;
    padding: 3px 0;
  }
</style>
