<!-- The menu of a panel: its links, its queries and its actions. -->
<script lang="ts">
  import AlertWhen from '../../components/AlertWhen.svelte'
  import Icon from '../../components/Icon.svelte'
  import Menu from '../../components/Menu.svelte'
  import { LANGUAGES } from '../../language/resource'
  import type { ShownLink } from './links'
  import type { PanelQuery } from './panelData'

  interface Props {
    title: string
    links: ShownLink[]
    queries: { text: string; url: string }[]
    /** The query from which a rule begins. */
    alerted: PanelQuery | undefined
    actions: { title: string; run: () => unknown }[]
  }
  let { title, links, queries, alerted, actions }: Props = $props()
</script>

<Menu label="More: {title}" quiet small floating>
  {#snippet button()}<Icon name="more" size={14} />{/snippet}
  {#snippet children(close)}
    <div>
      {#each links as link (link)}
        <a href={link.url} target={link.isOutside ? '_blank' : undefined} rel="noopener">{link.title}</a>
      {/each}
      {#each queries as query, at (at)}<a class="mono cut" href={query.url}>{query.text}</a>{/each}
      {#if alerted}<AlertWhen query={alerted.text} language={LANGUAGES[alerted.signal]} isSmall={false} />{/if}
      {#each actions as action, at (at)}
        <button
          class="button quiet"
          onclick={() => {
            close()
            void action.run()
          }}
        >
          {action.title}
        </button>
      {/each}
    </div>
  {/snippet}
</Menu>

<style>
  div {
    display: grid;
    width: min(420px, 80vw);
  }
  a {
    padding: 2px 6px;
  }
</style>
