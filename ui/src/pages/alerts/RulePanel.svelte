<!-- The open rule with its alerts, and what can be done with them. -->
<script lang="ts">
  import type { ListedRule } from '../../api/alertRules'
  import type { Silence, SilenceMatcher } from '../../api/alerts'
  import type { ManagedAlert, ManagerConfig } from '../../api/routing'
  import { session } from '../../api/session.svelte'
  import { labelsText } from '../../components/delivery/routing'
  import SentTo from '../../components/delivery/SentTo.svelte'
  import Icon from '../../components/Icon.svelte'
  import KeyFigure from '../../components/KeyFigure.svelte'
  import Restriction from '../../components/Restriction.svelte'
  import SidePanel from '../../components/SidePanel.svelte'
  import { go, href, route } from '../../state/route.svelte'
  import { agoText, dateTimeText } from '../../state/time'
  import { secondsText } from '../../state/units'
  import AlertActions from './AlertActions.svelte'
  import Annotations from './Annotations.svelte'
  import InstanceTable from './InstanceTable.svelte'
  import LabelBadges from './LabelBadges.svelte'
  import { acknowledgeUrl, evidenceUrl, exploreUrl, isAboutErrors, logsUrl } from './links'
  import { commonLabels } from './rule'
  import RuleChart from './RuleChart.svelte'
  import RuleMenu from './RuleMenu.svelte'
  import { countsText, instancesOf, isLoud, sharedLabels, statusOf, takersText } from './ruleStatus'
  import { endOf, equalMatchers } from './silence'
  import SilenceMenu from './SilenceMenu.svelte'
  import { formatOfRule, thresholdText, unitOfRule } from './value'

  interface Props {
    found: ListedRule
    /** The conditions by which the alerts of the panel were chosen among those of the rule. */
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
  let { found, scope, config, silences, managed, edit, unsilence, changed, silenced }: Props = $props()

  const { rule, definition, group, key } = $derived(found)
  const name = $derived(rule.name || 'Unnamed')
  const instances = $derived(instancesOf(found, silences, managed))
  /** As a text, because each refresh replaces the objects. */
  let chosenLabels = $state('')
  const chosen = $derived(
    (chosenLabels && instances.find(({ alert }) => labelsText(alert.labels) === chosenLabels)) || instances[0],
  )
  const alert = $derived(chosen?.alert)
  const labelSets = $derived(alert ? instances.map((one) => one.alert.labels) : [commonLabels(rule)])
  const shared = $derived(sharedLabels(labelSets))
  const status = $derived(statusOf(found, instances))
  const takers = $derived(takersText(instances))
  const mutedBy = $derived(instances.every(({ silence }) => silence) ? chosen?.silence : undefined)
  const canSilence = $derived(session.can('silences'))

  /** Text and trace of a line of evidence. */
  const traceIn = (line: string) => /^(.*): \S+\/ui\/traces\?id=([0-9a-f]+)$/.exec(line)
</script>

<section class="rule" aria-label="Rule {name}">
  <SidePanel label={name} close={() => go({ alert: null }, { replace: true })}>
    {#snippet heading()}
      <h2>{name}</h2>
      <span class="badge" data-tone={status.tone}>{status.text}</span>
      <span class="gap"></span>
      {#key key}<RuleMenu {found} labels={alert?.labels ?? shared} {edit} {changed} />{/key}
    {/snippet}
    {#snippet actions()}{#key key}{@render buttons()}{/key}{/snippet}
    {#key key}
      {@render overview()}
      {@render details()}
    {/key}
  </SidePanel>
</section>

{#snippet buttons()}
  <AlertActions>
    {#if mutedBy && canSilence}
      <button class="button" onclick={() => unsilence(mutedBy.id)}><Icon name="alerts" />Unsilence</button>
    {:else if alert && canSilence}
      {const open = $derived(instances.flatMap((one) => (one.silence ? [] : [one.alert.labels])))}
      <SilenceMenu label="Silence {rule.name}" alerts={open} rule={commonLabels(rule)} done={silenced} />
    {/if}
    {#if alert && logsUrl(alert)}<a class="button" href={logsUrl(alert)}><Icon name="logs" />Logs</a>{/if}
    {#if group}<a class="button" href={exploreUrl(rule, alert)}><Icon name="metrics" />Explore</a>{/if}
    {#if instances.some(isLoud) && (canSilence || takers)}
      <a class="button" href={acknowledgeUrl([...equalMatchers(commonLabels(rule)), ...scope])}>
        <Icon name="check" />{takers ? `Acknowledged by ${takers}` : 'Acknowledge'}
      </a>
    {/if}
  </AlertActions>
{/snippet}

{#snippet overview()}
  {#if rule.health === 'err'}
    <p class="callout" data-tone="error">The rule cannot be evaluated: {rule.lastError}</p>
  {:else if rule.lastError && !rule.blind?.length}
    <p class="callout" data-tone="warn">Warning: {rule.lastError}</p>
  {/if}
  {#each rule.blind ?? [] as { summary }, at (at)}<p class="callout" data-tone="warn">{summary}</p>{/each}
  {#if mutedBy}
    <p class="callout">Silenced by {mutedBy.createdBy} until {dateTimeText(endOf(mutedBy), route.zone)}.</p>
  {:else if instances.length === 1 && chosen?.inhibitor}<p class="callout">Inhibited by {chosen.inhibitor}.</p>{/if}
  <Annotations annotations={alert?.annotations ?? rule.annotations ?? {}} sourceUrl={alert?.generatorURL} />
  {#if alert}
    <div class="figures">
      {#if alert.value && !isAboutErrors(rule)}
        <KeyFigure
          label="Value"
          value={formatOfRule(rule)(Number(alert.value))}
          note={thresholdText(rule, 'Fires if ')}
          tone={alert.state === 'firing' ? 'error' : 'warn'}
        />
      {/if}
      {#if alert.activeAt}
        {const sinceMs = $derived(Date.parse(alert.activeAt))}
        <KeyFigure label="Started" value={agoText(sinceMs, route.nowMs)} note={dateTimeText(sinceMs, route.zone)} />
      {/if}
    </div>
  {/if}
  {#if rule.condition && !isAboutErrors(rule)}
    <div><RuleChart condition={rule.condition} unit={unitOfRule(rule)} /></div>
  {/if}
{/snippet}

{#snippet details()}
  {#if instances.length > 1}
    <div class="part">
      <div class="row">
        <h3>Instances</h3>
        <span class="caption">{countsText(instances)}</span>
      </div>
      <InstanceTable
        {rule}
        {instances}
        {shared}
        {chosen}
        choose={(one) => (chosenLabels = labelsText(one.alert.labels))}
        {unsilence}
        {silenced}
      />
    </div>
  {/if}
  {#if alert?.annotations.evidence}
    <div class="part">
      <div class="row">
        <h3 class="gap">Evidence</h3>
        {#if evidenceUrl(alert, 'traces')}<a class="button small" href={evidenceUrl(alert, 'traces')}>Traces</a>{/if}
      </div>
      <ul class="evidence">
        {#each alert.annotations.evidence.split('\n') as line, at (at)}
          {const trace = $derived(traceIn(line))}
          <li>
            {#if trace}<a href={href('traces', { id: trace[2] })}>{trace[1]}</a>{:else}{line}{/if}
          </li>
        {/each}
      </ul>
    </div>
  {/if}
  {#if Object.keys(alert?.labels ?? shared).length > 1}
    <div class="part">
      <h3>Labels</h3>
      <LabelBadges labels={alert?.labels ?? shared} />
    </div>
  {/if}
  {#if config && rule.type === 'alerting'}
    <div class="part">
      <h3>Delivery</h3>
      <SentTo {config} alerts={labelSets} isPrediction={!alert} isPosted={!group} />
    </div>
  {/if}
  {#if group && definition}
    <div class="part">
      <h3>Rule</h3>
      <pre class="mono">{rule.query}</pre>
      <p class="caption">
        Group {group.name} in {group.file}, evaluated every {secondsText(group.interval)}{definition.for
          ? `, pending period ${definition.for}`
          : ''}{definition.keep_firing_for ? `, keeps firing for ${definition.keep_firing_for}` : ''}.
      </p>
      {#if group.owner}
        <p><span class="dim">Evaluated with the permissions of</span> {group.owner.name}</p>
        <Restriction selectors={group.owner.selectors} hidden={group.owner.hidden} />
      {/if}
    </div>
  {:else}<p class="caption">This alert was posted to the Alertmanager, so it has no rule here.</p>{/if}
{/snippet}

<style>
  .rule {
    display: contents;
    overflow-wrap: anywhere;
  }
  .figures {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-2) var(--space-6);
  }
  .part {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-2);
  }
  .evidence {
    padding-left: var(--space-4);
    list-style: disc;
  }
  .evidence a {
    color: inherit;
    text-decoration: underline;
  }
  pre {
    padding: var(--space-2) var(--space-3);
    border-radius: var(--round);
    background: var(--sunk);
    white-space: pre-wrap;
  }
</style>
