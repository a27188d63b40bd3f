<!-- A rule group, or the alerts with one value of a label. Its cards exist only while it is open, because there can be thousands. -->
<script lang="ts">
  import type { Snippet } from 'svelte'
  import type { ManagedAlert } from '../../api/routing'
  import { route } from '../../state/route.svelte'
  import { fullCount } from '../../state/units'
  import { withCausesFirst, type PlacedRule } from './causes'
  import MoreButton, { PAGE_LENGTH } from './MoreButton.svelte'
  import { alertsOf, type Section } from './sections'

  interface Props {
    section: Section
    /** Whether it is open until the user decides. */
    isOpenAtFirst: boolean
    managed: ManagedAlert[]
    card: Snippet<[PlacedRule]>
  }
  let { section, isOpenAtFirst, managed, card }: Props = $props()

  let choice = $state<boolean>()
  let shown = $state(PAGE_LENGTH)
  const cards = $derived(
    withCausesFirst(section.rules, managed).filter(({ found }, at) => at < shown || found.key === route.get('alert')),
  )
  const isOpen = $derived(choice ?? isOpenAtFirst)
  const alerts = $derived(alertsOf(section.rules))
  const count = (state: string) => alerts.filter((alert) => alert.state === state).length
  const failing = $derived(section.rules.filter(({ rule }) => rule.health === 'err').length)
</script>

{#if section.title}
  <button aria-expanded={isOpen} onclick={() => (choice = !isOpen)}>
    <span class="dim" aria-hidden="true">{isOpen ? '▾' : '▸'}</span>
    <strong>{section.title}</strong>
    <span class="dim">{fullCount(section.rules.length)} {section.rules.length === 1 ? 'rule' : 'rules'}</span>
    {#if count('firing') > 0}<span class="level-error">{fullCount(count('firing'))} firing</span>{/if}
    {#if count('pending') > 0}<span class="level-warn">{fullCount(count('pending'))} pending</span>{/if}
    {#if failing > 0}<span class="level-error">{fullCount(failing)} with errors</span>{/if}
  </button>
{/if}
{#if isOpen || !section.title}
  {#each cards as one (one.found.key)}{@render card(one)}{/each}
  <MoreButton bind:shown total={section.rules.length} />
{/if}

<style>
  button {
    display: flex;
    flex-wrap: wrap;
    gap: 0 10px;
    width: 100%;
    padding: 6px 2px;
    border: 0;
    background: none;
    text-align: left;
    overflow-wrap: anywhere;
    cursor: pointer;
  }
</style>
