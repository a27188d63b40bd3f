<!-- Alerts and rules with their state, silences, and new rules. -->
<script lang="ts">
  import { expireSilence, fetchRules, fetchSilences, type Silence } from '../../api/alerts'
  import { asApiError } from '../../api/client'
  import { fetchManagedAlerts, fetchManagerConfig, type ManagedAlert } from '../../api/routing'
  import { session } from '../../api/session.svelte'
  import CutNote from '../../components/CutNote.svelte'
  import ErrorBox from '../../components/ErrorBox.svelte'
  import Icon from '../../components/Icon.svelte'
  import AlertOffers from '../../components/integrations/AlertOffers.svelte'
  import Waiting from '../../components/Waiting.svelte'
  import { factParams, linkedFacts } from '../../state/described'
  import { notice } from '../../state/notice.svelte'
  import { query as ask } from '../../api/query.svelte'
  import { go, href, route } from '../../state/route.svelte'
  import Acknowledge from './Acknowledge.svelte'
  import ListSection from './ListSection.svelte'
  import Manager from './Manager.svelte'
  import Noise from './Noise.svelte'
  import Notifications from './Notifications.svelte'
  import OnCall from './OnCall.svelte'
  import RuleCard from './RuleCard.svelte'
  import RuleEditor from './RuleEditor.svelte'
  import { rulesOf, unsilenced, withPostedAlerts, type FoundRule } from '../../api/alertRules'
  import { stateRank, titlesOf } from './rule'
  import { alertsOf, byGroup, byLabel, filtered, filterOf, type Section } from './sections'
  import SilenceEditor from './SilenceEditor.svelte'
  import SilenceList from './SilenceList.svelte'
  import { SUGGESTIONS, type RuleDraft } from './suggestions'
  import Tabs from './Tabs.svelte'

  /** Cards up to which all sections are open, and values of a label that get a section. */
  const OPEN_CARDS_MAX = 50
  const VALUES_MAX = 200

  let wanted = $state('')
  let draft = $state.raw<RuleDraft | undefined>()
  let edited = $state.raw<{ silence: Silence | undefined } | undefined>()
  let editedRule = $state.raw<{ found: FoundRule; copy: boolean } | undefined>()

  const groups = ask((signal) => (void route.nowMs, fetchRules(signal)))
  // A server without an Alertmanager has no silences.
  const silences = ask((signal) => (void route.nowMs, fetchSilences(signal).catch((): Silence[] => [])))
  const managed = ask((signal) => (void route.nowMs, fetchManagedAlerts(signal).catch((): ManagedAlert[] => [])))
  const rules = $derived(rulesOf(groups.data ?? []))
  const ruleTexts = $derived(JSON.stringify(rules.map(({ definition }) => definition)))
  const listed = $derived(withPostedAlerts(rules, groups.data || groups.error ? (managed.data ?? []) : []))
  const alerting = $derived(listed.filter(({ rule }) => rule.type === 'alerting' && rule.state !== 'inactive'))
  const active = $derived((silences.data ?? []).filter((silence) => silence.status.state !== 'expired'))
  const counts = $derived({
    firing: alerting.flatMap(({ rule }) => unsilenced(rule, active, 'firing')).length,
    pending: alerting.flatMap(({ rule }) => unsilenced(rule, active, 'pending')).length,
    rules: rules.length,
    silences: active.length,
  })
  const view = $derived(route.get('view') || (alerting.length > 0 ? 'active' : 'all'))
  const config = ask(
    (signal) => (
      void [route.nowMs, view],
      session.readsAllData ? fetchManagerConfig(signal).catch(() => undefined) : undefined
    ),
  )
  const problems = $derived([...(config.data?.problems ?? []), ...(config.data?.onCallProblems ?? [])])
  const isOverRules = $derived(view === 'active' || view === 'all')
  const filter = $derived.by(() => {
    try {
      return { matchers: view === 'active' ? filterOf(route.get('filter')) : [], fault: '' }
    } catch (error) {
      return { matchers: [], fault: (error as Error).message }
    }
  })
  const shown = $derived(
    (view === 'active' ? filtered(alerting, filter.matchers) : rules)
      .filter(({ rule, group }) =>
        `${rule.name} ${group?.name ?? ''} ${rule.query}`.toLowerCase().includes(wanted.toLowerCase()),
      )
      .toSorted((a, b) => stateRank(a.rule) - stateRank(b.rule)),
  )
  const by = $derived(view === 'active' ? route.get('by') : '')
  const labelNames = $derived([...new Set([by, ...alertsOf(alerting).flatMap(({ labels }) => Object.keys(labels))])])
  const allSections = $derived.by((): Section[] => {
    if (view !== 'active') return byGroup(shown)
    if (by) return byLabel(shown, by)
    return shown.length > 0 ? [{ key: '', title: '', scope: [], rules: shown }] : []
  })
  const sections = $derived(by ? allSections.slice(0, VALUES_MAX) : allSections)
  const cards = $derived(sections.flatMap((section) => section.rules))
  const titles = $derived(titlesOf(by ? cards : listed))
  /** Each card searches these for each of its alerts, so those without an inhibition or acknowledgement are left out. */
  const notable = $derived.by(() => {
    const inhibitors = new Set((managed.data ?? []).flatMap(({ status }) => status.inhibitedBy))
    return (managed.data ?? []).filter(
      (one) => one.acknowledgement || one.status.inhibitedBy.length > 0 || inhibitors.has(one.fingerprint),
    )
  })

  async function unsilence(id: string): Promise<void> {
    try {
      await expireSilence(id)
      silences.again()
    } catch (error) {
      notice.show(asApiError(error).message)
    }
  }
</script>

{#snippet suggested(drafts: RuleDraft[])}
  {#each drafts as one (one.name)}
    <button
      class="card"
      onclick={() => {
        draft = one
        go({ new: one.searches ?? true, q: one.query })
      }}
    >
      <strong>{one.name}</strong><span class="dim">{one.help}</span>
    </button>
  {/each}
{/snippet}

<div class="alerts">
  {#if view === 'acknowledge'}
    <p class="back"><a href={href('alerts', { view: 'active' })}>← Firing alerts</a></p>
  {:else}
    <Tabs {view} {counts}>
      {#if isOverRules}
        <input class="input" type="search" placeholder="Find a rule" aria-label="Find a rule" bind:value={wanted} />
      {/if}
      {#if view === 'active'}
        <input
          class="input"
          type="search"
          placeholder="Filter: namespace=shop"
          aria-label="Filter by label"
          value={route.get('filter')}
          oninput={(event) => go({ view, filter: event.currentTarget.value || null }, { replace: true })}
        />
        <select
          class="input"
          aria-label="Group by"
          value={by}
          onchange={(event) => go({ view, by: event.currentTarget.value || null })}
        >
          {#each new Set(['', ...labelNames.toSorted()]) as name (name)}
            <option value={name}>{name ? `By ${name}` : 'By rule'}</option>
          {/each}
        </select>
      {/if}
      <span class="gap"></span>
      {#if view === 'silences' && session.can('silences')}
        <button class="button primary" onclick={() => (edited = { silence: undefined })}>
          <Icon name="plus" size={14} />New silence
        </button>
      {:else if isOverRules && session.can('rules')}
        <button class="button primary" onclick={() => go({ new: true })}><Icon name="plus" size={14} />New rule</button>
      {/if}
    </Tabs>
    {#each problems as problem, at (at)}<p class="level-warn problem">
        ⚠ {problem}
      </p>{/each}{/if}
  <Waiting query={groups} />
  {#if groups.error}<ErrorBox error={groups.error} retry={() => groups.again()} />{/if}
  {#if view === 'silences'}
    <SilenceList silences={active} change={(silence) => (edited = { silence })} end={(id) => void unsilence(id)} />
  {:else if (view === 'routes' || view === 'receivers') && !session.readsAllData}
    <p class="none">Routes and receivers are shared by all teams. You need access to all data to see them.</p>
  {:else if view === 'routes' || view === 'receivers'}<Manager {view} saved={() => config.again()} />
  {:else if view === 'notifications'}<Notifications />
  {:else if view === 'on-call'}<OnCall config={config.data} changed={() => config.again()} />
  {:else if view === 'acknowledge'}<Acknowledge />
  {:else if view === 'noise'}<Noise groups={groups.data ?? []} changed={() => groups.again()} />
  {:else}
    {#if view === 'all' && groups.data}
      <AlertOffers
        revision={ruleTexts}
        changed={() => {
          // Without a view in the address, an alert that begins to fire would switch it and close the dialog.
          go({ view }, { replace: true })
          groups.again()
          config.again()
        }}
      />
    {/if}
    {#if filter.fault}<p class="level-warn problem" role="status">{filter.fault}</p>{/if}
    {#each sections as section (section.key)}
      {@const hasOpenCard = section.rules.some(({ key }) => key === route.get('alert'))}
      <ListSection
        {section}
        managed={notable}
        isOpenAtFirst={cards.length <= OPEN_CARDS_MAX || sections.length === 1 || hasOpenCard}
      >
        {#snippet card({ found, isEffect })}
          <RuleCard
            {found}
            title={titles.get(found.key) ?? ''}
            {isEffect}
            silences={active}
            scope={[...filter.matchers, ...section.scope]}
            managed={notable}
            edit={(copy) => (editedRule = found.group && { found, copy })}
            config={config.data}
            unsilence={(id) => void unsilence(id)}
            changed={() => groups.again()}
            silenced={() => silences.again()}
          />
        {/snippet}
      </ListSection>
    {:else}
      {#if groups.data}
        {#if filter.matchers.length > 0}<p class="none">No alert matches the filter.</p>
        {:else if rules.length > 0 || wanted}
          <p class="none">{wanted ? 'No rule matches the search.' : 'No alerts are firing.'}</p>
        {:else if !session.can('rules')}<p class="none">There are no rules that you can see.</p>
        {:else}
          <div class="first">
            <h2>There are no rules yet</h2>
            <p class="dim">
              A rule runs a query every minute, and fires when the result crosses a threshold. Start with one of the
              rules below, with
              <i>Alert when…</i> beside a query in Logs, Metrics or Traces, or with the rule files of Prometheus, Mimir or
              Loki.
            </p>
            {@render suggested(SUGGESTIONS)}
          </div>
        {/if}
      {/if}
    {/each}
    {#if by}<CutNote max={VALUES_MAX} total={allSections.length} what="values" hint="Filter to find the others." />{/if}
    <!-- Rules for hosts are often the first ones, and say nothing of the application. -->
    {#if rules.length > 0 && !wanted && session.can('rules') && !rules.some(({ rule }) => rule.condition?.language === 'logql')}
      <div class="first">
        <p class="dim">No rule watches your logs yet. Start with this one:</p>
        {@render suggested(SUGGESTIONS.filter(({ searches }) => searches))}
      </div>
    {/if}
  {/if}
</div>
{#if edited || (route.get('silence') && session.can('silences'))}
  <SilenceEditor
    silence={edited?.silence}
    draft={{ filter: route.get('silence'), comment: route.get('comment') }}
    close={(saved) => {
      edited = undefined
      go({ silence: null, comment: null }, { replace: true })
      if (saved) silences.again()
    }}
  />
{/if}
{#if editedRule}
  <RuleEditor
    config={config.data}
    query={editedRule.found.definition.expr}
    original={editedRule.found}
    copy={editedRule.copy}
    close={(saved) => {
      editedRule = undefined
      config.again()
      if (saved) groups.again()
    }}
  />
{:else if route.get('new') && session.can('rules')}
  <RuleEditor
    config={config.data}
    query={route.get('q')}
    language={(['promql', 'logql', 'traceql'] as const).find((one) => one === route.get('new'))}
    facts={linkedFacts()}
    {draft}
    close={(savedKey) => {
      draft = undefined
      go(
        { new: null, q: null, ...factParams({}), ...(savedKey && { view: 'all', alert: savedKey }) },
        { replace: true },
      )
      config.again()
      if (!savedKey) return
      wanted = ''
      groups.again()
    }}
  />
{/if}

<style>
  .alerts {
    height: 100%;
    overflow: auto;
    padding: 0 12px 24px;
  }
  .back {
    padding: 12px 0;
  }
  input {
    flex: 1 1 100px;
    max-width: 280px;
  }
  select {
    max-width: 200px;
  }
  .problem {
    margin-bottom: 8px;
    overflow-wrap: anywhere;
  }
  .none {
    padding: 64px;
    text-align: center;
    color: var(--dim);
  }
  .first {
    display: grid;
    gap: 10px;
    max-width: 680px;
    margin: 24px auto;
  }
  .first .card {
    display: grid;
    gap: 2px;
    padding: 10px 14px;
    text-align: left;
    cursor: pointer;
  }
  .first .card:hover {
    border-color: var(--edge);
  }
</style>
