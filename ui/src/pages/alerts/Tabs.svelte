<!-- The four sections of the page, and the views of the open section. -->
<script lang="ts">
  import type { Snippet } from 'svelte'
  import { session } from '../../api/session.svelte'
  import { go } from '../../state/route.svelte'

  interface Props {
    view: string
    counts: Record<'firing' | 'pending' | 'rules' | 'silences', number>
    /** Controls of the open view. */
    children: Snippet
  }
  let { view, counts, children }: Props = $props()

  /** The first view of a section is the one that opens. */
  const SECTIONS: { title: string; count?: keyof Props['counts']; views: Record<string, string> }[] = [
    { title: 'Firing', count: 'firing', views: { active: '' } },
    { title: 'Rules', count: 'rules', views: { all: 'All rules', noise: 'Noise' } },
    { title: 'Silences', count: 'silences', views: { silences: '' } },
    {
      title: 'Delivery',
      views: {
        ...(session.readsAllData && { routes: 'Routes', receivers: 'Receivers' }),
        'on-call': 'On call',
        notifications: 'Notifications',
      },
    },
  ]
  const views = $derived(Object.entries(SECTIONS.find((section) => view in section.views)?.views ?? {}))
</script>

<div class="page-tabs" role="group" aria-label="Sections">
  {#each SECTIONS as { title, count, views } (title)}
    <button aria-pressed={view in views} onclick={() => go({ view: Object.keys(views)[0] })}>
      {title}
      {#if count}
        <span class={count === 'firing' && counts.firing > 0 ? 'level-error' : 'dim'}>{counts[count]}</span>
      {/if}
      {#if count === 'firing' && counts.pending > 0}<span class="level-warn">· {counts.pending} pending</span>{/if}
    </button>
  {/each}
</div>
<div class="row wrap controls">
  {#each views.length > 1 ? views : [] as [name, title] (name)}
    <button class="button quiet" aria-pressed={view === name} onclick={() => go({ view: name })}>{title}</button>
  {/each}
  {@render children()}
</div>

<style>
  .controls {
    padding: 8px 0;
  }
</style>
