<!-- Switches the alerting rule for new and regressed errors on and off. -->
<script lang="ts">
  import { rulesOf } from '../../api/alertRules'
  import { changeRule, fetchRules, type RuleDefinition } from '../../api/alerts'
  import { asApiError } from '../../api/client'
  import { NEW_ERRORS } from '../../api/errors'
  import { query } from '../../api/query.svelte'
  import { ruleNamespace } from '../../api/ruleNamespace'
  import ErrorBox from '../../components/ErrorBox.svelte'
  import Icon from '../../components/Icon.svelte'
  import Menu from '../../components/Menu.svelte'
  import { href } from '../../state/route.svelte'

  const GROUP = { source: 'prometheus', namespace: ruleNamespace('errors'), name: 'new-errors' } as const
  const RULE = { alert: 'NewError', expr: NEW_ERRORS, labels: { severity: 'warning' } }

  let fault = $state('')

  const groups = query(fetchRules)
  const found = $derived(rulesOf(groups.data ?? []).find(({ rule }) => rule.query.startsWith(NEW_ERRORS)))
  const isOwn = $derived(
    found?.group.source === GROUP.source && found.group.file === GROUP.namespace && found.group.name === GROUP.name,
  )

  async function change(before: RuleDefinition | undefined, after: RuleDefinition | undefined): Promise<void> {
    try {
      await changeRule(GROUP, before, after)
      fault = ''
    } catch (error) {
      fault = asApiError(error).message
    }
    groups.again()
  }
</script>

<Menu label="" align="right">
  {#snippet button()}<Icon name="alerts" size={14} />{found ? 'Alert is on' : 'Alert on new errors'}{/snippet}
  <div class="about">
    <p>
      An alerting rule fires for each error that is new, or that occurs again after it was resolved. Its notifications
      follow your routes.
    </p>
    {#if groups.error}<ErrorBox error={groups.error} retry={() => groups.again()} />{/if}
    {#if fault}<p class="level-error" role="alert">{fault}</p>{/if}
    <div class="row">
      {#if !found || isOwn}
        <button
          class="button"
          class:primary={!found}
          disabled={!groups.data}
          onclick={() => change(found?.definition, found ? undefined : RULE)}
        >
          {found ? 'Turn off' : 'Turn on'}
        </button>
      {/if}
      {#if found}<a class="button" href={href('alerts', { view: 'all', alert: found.key })}>Show the rule</a>{/if}
    </div>
  </div>
</Menu>

<style>
  .about {
    display: grid;
    gap: 8px;
    width: min(300px, 80vw);
    padding: 6px;
    white-space: normal;
  }
</style>
