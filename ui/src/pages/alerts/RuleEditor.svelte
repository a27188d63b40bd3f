<!-- Makes a rule from a query, changes one or copies it. The chart shows when it would have fired. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import { changeRule, fetchRules, type GroupAddress, type RuleDefinition, WAIT_FOR_CAUSE } from '../../api/alerts'
  import { asApiError } from '../../api/client'
  import { isUnrestricted } from '../../api/grants'
  import { expandRateInterval } from '../../api/prometheus'
  import { query as ask } from '../../api/query.svelte'
  import type { ManagerConfig } from '../../api/routing'
  import { defaultFolder, groupNameFor, isSamePolicy, namespaceIn, policyOf } from '../../api/ruleFolders'
  import { session } from '../../api/session.svelte'
  import Dialog from '../../components/Dialog.svelte'
  import Editor from '../../components/Editor.svelte'
  import Restriction from '../../components/Restriction.svelte'
  import RuleFolderChoice from '../../components/RuleFolderChoice.svelte'
  import { alertQuery, withFixedWindow } from '../../language/alertQuery'
  import type { Language } from '../../language/complete'
  import { notice } from '../../state/notice.svelte'
  import RuleBuilder from './RuleBuilder.svelte'
  import { route } from '../../state/route.svelte'
  import RuleChart from './RuleChart.svelte'
  import { newestKey, type FoundRule } from '../../api/alertRules'
  import { commonLabels, conditionOf, isOverLogs, pairsOf, pairsText } from './rule'
  import { MEMORY_TEXT } from './missingData'
  import { compared, kindOf, ownChoice, readRule } from './ruleQuery'
  import { RECEIVER_LABEL } from '../../components/delivery/destination'
  import ReceiverChoice from '../../components/delivery/ReceiverChoice.svelte'
  import { DURATION } from '../../components/delivery/routing'
  import type { RuleDraft } from './suggestions'
  import { COMPARISONS } from './value'

  interface Props {
    query: string
    /** Language of the page that the query comes from. */
    language?: Language | undefined
    config: ManagerConfig | undefined
    draft?: RuleDraft | undefined
    /** The rule to change or copy. */
    original?: FoundRule
    copy?: boolean
    /** Gets the key of the rule if it was saved. */
    close: (savedKey?: string) => void
  }
  let { query, language, config, draft, original, copy = false, close }: Props = $props()

  const SEVERITIES = ['critical', 'warning', 'info']

  // The dialog is made anew for each rule.
  // svelte-ignore state_referenced_locally
  const before = original?.definition
  // svelte-ignore state_referenced_locally
  const changes = original && !copy && original.group.source !== 'file' ? original : undefined
  const isRecorded = before?.record !== undefined
  const {
    severity: oldSeverity = before ? '' : 'warning',
    [RECEIVER_LABEL]: oldReceiver = '',
    ...otherLabels
  } = before?.labels ?? {}
  // svelte-ignore state_referenced_locally
  const {
    summary: oldSummary = draft?.summary ?? '',
    description: oldDescription = '',
    runbook_url: oldRunbook = '',
    [WAIT_FOR_CAUSE]: oldWaits = '',
    ...otherAnnotations
  } = before?.annotations ?? {}
  // svelte-ignore state_referenced_locally
  const title = changes ? 'Edit rule' : original ? 'Copy of a rule' : 'New rule'

  const firstText = untrack(() => {
    if (!language) return query
    const values = alertQuery(query, language)
    return kindOf(values, language === 'promql')?.counts ? `${values} > 0` : values
  })

  let text = $state(firstText)
  let charted = $state(firstText)
  // A copy has the language of its original until its query is written anew.
  let wasCleared = $state(false)
  $effect(() => {
    if (text.trim() === '') wasCleared = true
  })
  const prefersPromql = $derived(
    original ? original.group.source === 'prometheus' && !(copy && wasCleared) : language === 'promql',
  )
  const condition = $derived(conditionOf(text))
  const form = $derived(readRule(text, prefersPromql))
  let operator = $derived(condition.operator || '>')
  let threshold = $derived<number | null | undefined>(condition.threshold)
  // svelte-ignore state_referenced_locally
  let name = $state(before ? (before.alert ?? before.record ?? '') : (draft?.name ?? ''))

  let folder = $state(defaultFolder(session.ruleFolders)?.folder)
  const place = $derived(changes ? undefined : session.ruleFolders.find((one) => one.folder === folder))
  const namespace = $derived(changes?.group.file ?? namespaceIn(place, 'web'))
  const source = $derived.by((): GroupAddress['source'] => {
    if (changes && changes.group.source !== 'file') return changes.group.source
    return isOverLogs(text, prefersPromql) ? 'loki' : 'prometheus'
  })
  const groups = ask((signal) => (session.ruleFolders.length > 0 ? fetchRules(signal) : undefined))
  const neighbours = $derived((groups.data ?? []).filter((one) => one.source === source && one.file === namespace))
  let typedGroup = $state(changes?.group.name)
  const group = $derived(typedGroup ?? groupNameFor('alerts', place, neighbours))
  /** An existing group keeps its policy, whoever saves it. */
  const policy = $derived.by(() => {
    const existing = neighbours.find(({ name }) => name === group)
    return existing ? policyOf(existing) : place
  })
  const isLimited = $derived(policy !== undefined && !isUnrestricted(policy))

  // svelte-ignore state_referenced_locally
  let typedFor = $state(before ? (before.for ?? '') : draft && !draft.searches ? '5m' : undefined)
  const forText = $derived(typedFor ?? form.kind?.pending ?? '5m')
  let keepText = $state(before?.keep_firing_for ?? '')
  let severity = $state(oldSeverity)
  let receiver = $state(oldReceiver)
  let receiverChoice = $state<ReturnType<typeof ReceiverChoice>>()
  let summary = $state(oldSummary)
  let description = $state(oldDescription)
  let runbook = $state(oldRunbook)
  let isTouched = $state(false)
  let waits = $state(oldWaits === 'true')
  let labelsText = $state(pairsText(otherLabels))
  let annotationsText = $state(pairsText(otherAnnotations))
  let fault = $state('')
  const hasCondition = $derived(/(>=|<=|==|!=|>|<)/.test(text.replace(/\{[^}]*\}/g, '')) || /absent/.test(text))
  const fixedLabels = $derived.by(() => {
    try {
      return commonLabels({ name, labels: written().labels ?? {} })
    } catch {
      // A line is half typed.
      return undefined
    }
  })

  function compare(nextOperator: string, next: number | null | undefined, choice = ownChoice(form)): void {
    operator = nextOperator
    threshold = next
    if (typeof next === 'number' && text.trim() !== '')
      charted = text = compared(text, prefersPromql, { operator: nextOperator, threshold: next }, choice)
  }

  /** Takes over a query of the builder, and keeps the comparison and the choice for missing data. */
  function build(values: string, nextLanguage: Language): void {
    const [keptOperator, kept, choice] = [operator, threshold, ownChoice(form)]
    language = nextLanguage
    charted = text = values
    compare(keptOperator, kept ?? (form.kind?.counts ? 0 : undefined), choice)
  }

  /** The rule as the form describes it. */
  function written(): RuleDefinition {
    const labels = {
      ...(severity && { severity }),
      ...(receiver && { [RECEIVER_LABEL]: receiver }),
      ...pairsOf(labelsText),
    }
    if (isRecorded) return { ...before, record: name, expr: withFixedWindow(text), labels }
    const { for: _for, keep_firing_for: _keep, ...kept } = before ?? { expr: text }
    return {
      ...kept,
      alert: name,
      expr: withFixedWindow(text),
      ...(forText && { for: forText }),
      ...(keepText && { keep_firing_for: keepText }),
      labels,
      annotations: {
        ...(summary && { summary }),
        ...(description && { description }),
        ...(runbook && { runbook_url: runbook }),
        ...(waits && { [WAIT_FOR_CAUSE]: 'true' }),
        ...pairsOf(annotationsText),
      },
    }
  }

  async function save(event: SubmitEvent): Promise<void> {
    event.preventDefault()
    if (!/^[a-zA-Z_][\w:]*$/.test(name)) {
      fault = 'The name must be a word, such as CheckoutErrors.'
      return
    }
    try {
      await receiverChoice?.store()
      const [address, rule] = [{ source, namespace, name: group }, written()]
      if (address.source !== 'loki') rule.expr = await expandRateInterval(text, route.range)
      if (changes && changes.group.name !== group) {
        // The rule is in both groups for a moment, and never in none.
        await changeRule(address, undefined, rule)
        await changeRule({ ...address, name: changes.group.name }, changes.definition, undefined)
      } else await changeRule(address, changes?.definition, rule)
      notice.show('Saved. The rule is evaluated within a minute.')
      close(newestKey(await fetchRules().catch(() => []), address, name))
    } catch (error) {
      fault = asApiError(error).message
    }
  }
</script>

<Dialog label={title} close={() => close()} isChanged={isTouched || text !== firstText} wide>
  <form onsubmit={save} oninput={() => (isTouched = true)}>
    <h2>{title}</h2>
    {#if !isRecorded}
      <RuleBuilder expression={text} {prefersPromql} isNew={!original} bind:name bind:summary change={build} />
    {/if}
    <div class="row">
      <Editor
        bind:value={text}
        language="promql"
        label="Query of the rule"
        hint="A query with a condition, such as … > 5"
        onrun={() => (charted = text)}
      />
      <button type="button" class="button" onclick={() => (charted = text)}>Chart</button>
    </div>
    {#if !isRecorded}
      <div class="row wrap">
        Fire when the {form.kind?.counts ? `number of ${form.kind.counts} in 5 minutes` : 'value'} is
        <select class="input" aria-label="Comparison" bind:value={() => operator, (next) => compare(next, threshold)}>
          {#each Object.entries(COMPARISONS) as [value, words] (value)}<option {value}>{words}</option>{/each}
        </select>
        <input
          class="input"
          type="number"
          step="any"
          aria-label="Threshold"
          placeholder="threshold"
          disabled={text.trim() === ''}
          required={condition.threshold !== undefined}
          bind:value={() => threshold, (next) => compare(operator, next)}
        />
        {#if form.kind && form.comparison}
          <label class="row missing">
            Without data
            <select
              class="input"
              bind:value={() => form.firesWithoutData, (next) => compare(operator, threshold, next)}
            >
              <option value={true}>fire</option>
              <option value={false}>do not fire</option>
            </select>
          </label>
        {/if}
      </div>
      {#if form.firesWithoutData && form.kind?.isGrouped}<p class="dim">
          A series that falls silent fires for {MEMORY_TEXT}, and is then forgotten. If all are silent, the rule keeps
          firing.
        </p>{/if}
    {/if}
    {#if text && !hasCondition && !isRecorded}<p class="level-warn">
        Without a threshold the rule fires as long as there is any value.
      </p>{/if}
    {#if !changes}<RuleFolderChoice bind:folder />{/if}
    {#if policy}<Restriction selectors={policy.selectors} hidden={policy.hidden} />{/if}
    {#if policy && place && !isSamePolicy(policy, place)}<p class="level-warn">
        The group {group} keeps another access policy than yours. Name a new group to run the rule with your policy.
      </p>{/if}
    {#if charted}<RuleChart query={charted} {prefersPromql} namespace={isLimited ? namespace : undefined} />{/if}
    <div class="grid">
      <label>Name <input class="input" placeholder="CheckoutErrors" bind:value={name} required /></label>
      <label>Group <input class="input" bind:value={() => group, (next) => (typedGroup = next)} required /></label>
      {#if !isRecorded}
        <label>
          Pending period <input
            class="input"
            placeholder="none"
            bind:value={() => forText, (next) => (typedFor = next)}
            pattern={DURATION}
          />
        </label>
        <label>
          Keep firing for <input class="input" placeholder="none" bind:value={keepText} pattern={DURATION} />
        </label>
        <label>
          Severity <select class="input" bind:value={severity}>
            {#each new Set([...SEVERITIES, oldSeverity]) as one (one)}<option value={one}>
                {one || 'none'}
              </option>{/each}
          </select>
        </label>
      {/if}
    </div>
    {#if config && !isRecorded}
      <ReceiverChoice {config} labels={fixedLabels} bind:receiver bind:this={receiverChoice} />
    {/if}
    {#if !isRecorded}
      <label>Summary <input class="input" placeholder="Payments are failing" bind:value={summary} /></label>
      <div class="grid">
        <label>Description <textarea class="input" rows="2" bind:value={description}></textarea></label>
        <label>Runbook URL <input class="input" placeholder="https://…" bind:value={runbook} /></label>
      </div>
      <label class="row">
        <input type="checkbox" bind:checked={waits} />
        One notification per root cause: a service that fails because of another service notifies only if it keeps failing
      </label>
    {/if}
    <details open={labelsText !== '' || annotationsText !== ''}>
      <summary>Labels{isRecorded ? '' : ' and annotations'}</summary>
      <div class="grid">
        <label>
          Labels, one per line
          <textarea class="input mono" rows="3" placeholder="team: payments" bind:value={labelsText}></textarea>
        </label>
        {#if !isRecorded}
          <label>
            Annotations, one per line
            <textarea class="input mono" rows="3" placeholder="dashboard_url: https://…" bind:value={annotationsText}
            ></textarea>
          </label>
        {/if}
      </div>
    </details>
    {#if fault}<p class="level-error" role="alert">{fault}</p>{/if}
    <div class="row actions">
      <span class="gap"></span>
      <button type="button" class="button quiet" onclick={() => close()}>Cancel</button>
      <button class="button primary" disabled={groups.loading}>Save</button>
    </div>
  </form>
</Dialog>

<style>
  form {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 12px;
    padding: 16px 20px;
  }
  .grid {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(160px, 1fr));
    gap: 12px;
  }
  label:not(.row) {
    display: grid;
    align-content: start;
    gap: 2px;
  }
  .missing {
    margin-left: auto;
  }
  .actions {
    position: sticky;
    bottom: 0;
    margin-bottom: -16px;
    padding: 8px 0 16px;
    background: var(--card);
  }
  textarea {
    height: auto;
  }
</style>
