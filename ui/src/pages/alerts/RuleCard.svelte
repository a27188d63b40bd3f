<!-- A rule with its alerts, one by one, and what can be done with it. -->
<script lang="ts">
  import {
    changeRule,
    type ActiveAlert,
    type GroupAddress,
    type RuleDefinition,
    type Silence,
    type SilenceMatcher,
  } from '../../api/alerts'
  import { asApiError } from '../../api/client'
  import { NEW_ERRORS } from '../../api/errors'
  import type { ManagedAlert, ManagerConfig } from '../../api/routing'
  import type { Labels } from '../../api/series'
  import { session } from '../../api/session.svelte'
  import Icon from '../../components/Icon.svelte'
  import Menu from '../../components/Menu.svelte'
  import Restriction from '../../components/Restriction.svelte'
  import { notice } from '../../state/notice.svelte'
  import { go, href, route } from '../../state/route.svelte'
  import { agoText, dateTimeText } from '../../state/time'
  import AlertValue from './AlertValue.svelte'
  import Annotations from './Annotations.svelte'
  import { HOUR_MS } from './lengths'
  import MoreButton, { PAGE_LENGTH } from './MoreButton.svelte'
  import RuleChart from './RuleChart.svelte'
  import SentTo from '../../components/delivery/SentTo.svelte'
  import { endOf, equalMatchers } from './silence'
  import SilenceMenu from './SilenceMenu.svelte'
  import { labelsText as pairsText } from '../../components/delivery/routing'
  import { judged, type JudgedAlert, type ListedRule } from '../../api/alertRules'
  import { acknowledgedBy, commonLabels, heldBackBy, isPaused, matchersText, withPause } from './rule'
  import { formatOfRule, unitOfRule } from './value'

  interface Props {
    found: ListedRule
    /** Name of the rule, made unique on the page. */
    title: string
    /** Whether the card stands below that of the alert which inhibits it. */
    isEffect: boolean
    /** The conditions by which the alerts of the card were chosen among those of the rule. */
    scope: SilenceMatcher[]
    config: ManagerConfig | undefined
    silences: Silence[]
    /** The alerts that the Alertmanager knows. */
    managed: ManagedAlert[]
    /** Opens the editor with this rule, or with a copy of it. */
    edit: (copy: boolean) => void
    unsilence: (id: string) => void
    changed: () => void
    silenced: () => void
  }
  let { found, title, isEffect, scope, config, silences, managed, edit, unsilence, changed, silenced }: Props = $props()

  /** Alerts that are shown of a rule that is not open. */
  const SHOWN_MAX = 5

  const { rule, definition, group, key } = $derived(found)
  const isOpen = $derived(route.get('alert') === key)
  /** The expression for new errors has no stored samples that a chart could show. */
  const isAboutErrors = $derived(rule.query.startsWith(NEW_ERRORS))
  const condition = $derived(rule.condition)
  const format = $derived(formatOfRule(rule))
  /** Alerts that notify stand above those that they inhibit. */
  const rank = ({ alert, silence }: JudgedAlert) => (silence ? 2 : Number(heldBackBy(alert.labels, managed) !== ''))
  const alerts = $derived(
    judged(rule, silences)
      .map((one) => ({ ...one, rank: rank(one) }))
      .sort((a, b) => a.rank - b.rank),
  )
  const heldBack = $derived(alerts.map(({ alert }) => heldBackBy(alert.labels, managed)))
  const takers = $derived(alerts.map(({ alert }) => acknowledgedBy(alert.labels, managed)))
  /** The alert that notifies first: what is known about the others follows from it. */
  const main = $derived((alerts.find((_, at) => !heldBack[at]) ?? alerts[0])?.alert)
  const muted = $derived(alerts.filter(({ silence }) => silence))
  const mutedBy = $derived(muted.length === alerts.length ? muted[0]?.silence : undefined)
  const isFiring = $derived(alerts.some(({ alert, silence }) => alert.state === 'firing' && !silence))
  const canSilence = $derived(session.can('silences'))
  /** The group, if the user can edit it here. */
  const address = $derived.by((): GroupAddress | undefined =>
    !group || group.source === 'file' || !session.can('rules', group.file)
      ? undefined
      : { source: group.source, namespace: group.file, name: group.name },
  )
  const stateText = $derived.by(() => {
    if (rule.type === 'recording') return 'recorded'
    if (definition && isPaused(definition)) return 'paused'
    if (mutedBy) return `silenced by ${mutedBy.createdBy} until ${dateTimeText(endOf(mutedBy), route.zone)}`
    if (alerts.length < 2) return rule.state ?? 'inactive'
    const count = (wanted: string) => alerts.filter(({ alert }) => alert.state === wanted).length
    const counts = { firing: count('firing'), pending: count('pending'), silenced: muted.length }
    return Object.entries(counts)
      .filter(([, number]) => number > 0)
      .map(([name, number]) => `${number} ${name}`)
      .join(', ')
  })

  let shown = $state(PAGE_LENGTH)
  let card: HTMLElement
  $effect(() => {
    if (isOpen) card.scrollIntoView({ block: 'nearest' })
  })

  function exploreUrl(alert?: ActiveAlert): string {
    if (isAboutErrors) return href('errors', { id: alert?.labels.error_id, of: alert?.labels.service })
    const sinceMs = alert?.activeAt ? Date.parse(alert.activeAt) : Date.now()
    const times = { from: Math.round(sinceMs - HOUR_MS), to: Math.round(Math.min(Date.now(), sinceMs + HOUR_MS)) }
    return href(condition?.language === 'logql' ? 'logs' : 'metrics', { q: condition?.values ?? rule.query, ...times })
  }

  /** The notifications about alerts with these labels. */
  const notificationsUrl = (labels: Labels) => href('alerts', { view: 'notifications', labels: pairsText(labels) })

  /** The page for the alert with `labels`, or for all alerts of the card. */
  function acknowledgeUrl(labels?: Labels): string {
    const matchers = labels ? equalMatchers(labels) : [...equalMatchers(commonLabels(rule)), ...scope]
    return href('alerts', { view: 'acknowledge', labels: `{${matchersText(matchers)}}` })
  }

  const labelsText = ({ labels }: ActiveAlert) =>
    Object.entries(labels)
      .filter(([name]) => name !== 'alertname')
      .map(([name, value]) => `${name}=${value}`)
      .join(' ')

  /** The rows that an alert is about, on this page's server. */
  function rowsUrl(alert: ActiveAlert): string {
    const [, page, query] = /\/ui\/(logs|traces)\?(.*)$/.exec(alert.annotations.evidence_url ?? '') ?? []
    return page === 'logs' || page === 'traces' ? href(page, Object.fromEntries(new URLSearchParams(query))) : ''
  }

  /** Text and trace of a line of evidence. */
  const traceIn = (line: string) => /^(.*): \S+\/ui\/traces\?id=([0-9a-f]+)$/.exec(line)

  async function change(after: RuleDefinition | undefined, message: string): Promise<void> {
    if (!address) return
    try {
      await changeRule(address, definition, after)
      notice.show(message)
    } catch (error) {
      notice.show(asApiError(error).message)
    }
    changed()
  }
</script>

<section
  class="card"
  class:firing={isFiring && !isEffect}
  class:effect={isEffect}
  bind:this={card}
  aria-label="Rule {title}"
>
  <header>
    <button class="name" aria-expanded={isOpen} onclick={() => go({ alert: isOpen ? null : key }, { replace: true })}>
      <span class="state" class:level-error={rule.state === 'firing'} class:level-warn={rule.state === 'pending'}>
        {rule.state === 'firing' ? '●' : rule.state === 'pending' ? '◐' : rule.type === 'recording' ? '⟲' : '○'}
      </span>
      <strong>{rule.name || 'Unnamed'}</strong>
      <span class="dim">
        {stateText}{group ? '' : ' · posted to the Alertmanager'}
        {#if alerts[0]?.alert.activeAt}· {agoText(Date.parse(alerts[0].alert.activeAt), Date.now())}{/if}
      </span>
      {#if rule.health === 'err'}<span class="level-error cut" title={rule.lastError}>
          cannot be evaluated: {rule.lastError}
        </span>{/if}
    </button>
    {#if main?.value}<AlertValue {rule} alert={main} />{/if}
    {#if group}<a class="button small" href={exploreUrl(alerts[0]?.alert)}>Explore</a>{/if}
    {#if isFiring && (canSilence || takers.every(Boolean))}
      <a class="button small" href={acknowledgeUrl()}>
        {takers.every(Boolean) ? `Acknowledged by ${[...new Set(takers)].join(', ')}` : 'Acknowledge'}
      </a>
    {/if}
    {#if mutedBy && canSilence}<button class="button small" onclick={() => unsilence(mutedBy.id)}>Unsilence</button>
    {:else if alerts.length > 0 && canSilence}
      {@const open = alerts.flatMap(({ alert, silence }) => (silence ? [] : [alert.labels]))}
      <SilenceMenu label="Silence {rule.name}" alerts={open} rule={commonLabels(rule)} done={silenced} />
    {/if}
    <Menu label="More about {rule.name}" align="right" small>
      {#snippet button()}<Icon name="more" size={14} />{/snippet}
      {#snippet children(close)}
        {@const choose = (action: () => unknown) => () => {
          close()
          void action()
        }}
        {#if address}
          <button class="button quiet choice" onclick={choose(() => edit(false))}>Edit</button>
        {/if}
        {#if group && session.can('rules')}<button class="button quiet choice" onclick={choose(() => edit(true))}>
            Copy
          </button>{/if}
        {#if rule.type === 'alerting'}
          {@const labels = alerts[0]?.alert.labels ?? commonLabels(rule)}
          {#if session.readsAllData}
            <a class="button quiet choice" href={href('alerts', { view: 'routes', labels: pairsText(labels) })}>
              Show the route
            </a>
          {/if}
          <a class="button quiet choice" href={notificationsUrl(commonLabels(rule))}>Notifications</a>
        {/if}
        {#if address && definition}
          {#if rule.type === 'alerting'}
            {@const pause = !isPaused(definition)}
            <button
              class="button quiet choice"
              onclick={choose(() => change(withPause(definition, pause), pause ? 'Paused.' : 'Resumed.'))}
            >
              {pause ? 'Pause' : 'Resume'}
            </button>
          {/if}
          <button
            class="button quiet choice"
            onclick={choose(() => confirm(`Delete the rule “${rule.name}”?`) && change(undefined, 'Deleted.'))}
          >
            Delete
          </button>
        {:else if group?.source === 'file'}<p class="dim">This rule comes from the file {group.file}. Edit it there.</p>
        {:else if group}<p class="dim">Your role cannot edit this rule.</p>{/if}
      {/snippet}
    </Menu>
  </header>
  <div class="about">
    {#each rule.blind ?? [] as { summary }, at (at)}<p class="level-warn">⚠ {summary}</p>{/each}
    <Annotations annotations={main?.annotations ?? rule.annotations ?? {}} sourceUrl={main?.generatorURL} />
    {#if config && rule.type === 'alerting'}
      <SentTo
        config={group ? config : { ...config, hasExternal: false, externalLabels: {} }}
        alerts={main ? alerts.map(({ alert }) => alert.labels) : [commonLabels(rule)]}
        isPrediction={!main}
      />
    {/if}
  </div>
  {#if main?.annotations.evidence}
    <div class="evidence">
      {#each main.annotations.evidence.split('\n') as line, at (at)}
        {@const trace = traceIn(line)}
        <p class="cut" title={line}>
          {#if trace}<a href={href('traces', { id: trace[2] })}>{trace[1]}</a>{:else}{line}{/if}
        </p>
      {/each}
      {#if rowsUrl(main)}<a class="button small" href={rowsUrl(main)}>Evidence</a>{/if}
    </div>
  {/if}
  {#if alerts.length > 1 || isOpen || heldBack[0] || !group}
    <ul>
      {#each alerts.slice(0, isOpen ? shown : SHOWN_MAX) as { alert, silence }, at (at)}
        <li>
          <b class:level-error={alert.state === 'firing' && !silence}>{silence ? 'silenced' : alert.state}</b>
          {#if heldBack[at]}<span>inhibited by {heldBack[at]}</span>{/if}
          {#if alert.value}<strong>{format(Number(alert.value))}</strong>{/if}
          <span class="mono labels">{labelsText(alert)}</span>
          {#if alert.activeAt}<span class="dim">{agoText(Date.parse(alert.activeAt), Date.now())}</span>{/if}
          <a
            class="button small"
            href={notificationsUrl(alert.labels)}
            aria-label="Notifications of {labelsText(alert)}"
          >
            Notifications
          </a>
          {#if alerts.length > 1 && alert.state === 'firing' && !silence && (canSilence || takers[at])}
            <a class="button small" href={acknowledgeUrl(alert.labels)}>
              {takers[at] ? `Acknowledged by ${takers[at]}` : 'Acknowledge'}
            </a>
          {/if}
          {#if silence && canSilence}
            <button
              class="button small"
              aria-label="End the silence of {labelsText(alert)}"
              onclick={() => unsilence(silence.id)}
            >
              Unsilence
            </button>
          {:else if alerts.length > 1 && canSilence}
            <SilenceMenu label="Silence only {labelsText(alert)}" alerts={[alert.labels]} done={silenced} />
          {/if}
        </li>
      {/each}
    </ul>
    {#if isOpen && alerts.length > shown}<p><MoreButton bind:shown total={alerts.length} /></p>
    {:else if !isOpen && alerts.length > SHOWN_MAX}
      <p>
        <button class="button quiet small" onclick={() => go({ alert: key }, { replace: true })}>
          {alerts.length - SHOWN_MAX} more
        </button>
      </p>
    {/if}
  {/if}
  {#if isOpen && group && definition}
    {#if condition && !isAboutErrors}<RuleChart {condition} unit={unitOfRule(rule)} />{/if}
    <pre>{rule.query}</pre>
    {#if group.owner}<div class="about">
        <p><span class="dim">Evaluated with the permissions of</span> {group.owner.name}</p>
        <Restriction selectors={group.owner.selectors} hidden={group.owner.hidden} />
      </div>{/if}
    <p class="dim">
      Group {group.name} in {group.file}, every {group.interval} s{definition.for
        ? `, pending period ${definition.for}`
        : ''}{definition.keep_firing_for ? `, keeps firing for ${definition.keep_firing_for}` : ''}.
    </p>
  {/if}
</section>

<style>
  section {
    --indent: 38px;
    margin-bottom: 8px;
    border-left-width: 3px;
  }
  .effect {
    margin-left: var(--indent);
  }
  .firing {
    border-left-color: var(--error);
  }
  header {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 8px;
    padding: 6px 10px;
  }
  .name {
    flex: 1 1 280px;
    overflow-wrap: anywhere;
    display: flex;
    flex-wrap: wrap;
    align-items: baseline;
    gap: 10px;
    min-width: 0;
    padding: 2px 0;
    border: 0;
    background: none;
    text-align: left;
    cursor: pointer;
  }
  .state {
    width: 16px;
  }
  .choice {
    display: flex;
    width: 100%;
  }
  .about,
  section > p {
    overflow-wrap: anywhere;
    padding: 0 12px 6px var(--indent);
  }
  .evidence {
    padding: 0 12px 6px var(--indent);
  }
  ul {
    padding: 0 10px 6px var(--indent);
  }
  li {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 2px 10px;
    padding: 2px 0;
  }
  .labels {
    flex: 1 1 240px;
    min-width: 0;
    overflow-wrap: anywhere;
  }
  pre {
    margin: 4px 12px 8px var(--indent);
    padding: 6px 10px;
    border-radius: 4px;
    background: var(--sunk);
    font: var(--mono);
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
  @media (max-width: 600px) {
    section {
      --indent: 10px;
    }
    .name {
      gap: 0 10px;
    }
  }
</style>
