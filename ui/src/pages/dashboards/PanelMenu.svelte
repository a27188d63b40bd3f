<!-- The menu of a panel: its links, its queries and its actions. -->
<script lang="ts">
  import AlertWhen from '../../components/AlertWhen.svelte'
  import Icon from '../../components/Icon.svelte'
  import Menu from '../../components/Menu.svelte'
  import { LANGUAGES } from '../../language/resource'
  import type { ShownLink } from './links'
  import { exploreUrl, type DescribedQuery } from './panelFacts'

  interface Props {
    title: string
    links: ShownLink[]
    queries: DescribedQuery[]
    actions: { title: string; run: () => unknown }[]
  }
  let { title, links, queries, actions }: Props = $props()
</script>

<Menu label="More: {title}" quiet small floating>
  {#snippet button()}<Icon name="more" size={14} />{/snippet}
  {#snippet children(close)}
    <div class="entries">
      {#each links as link (link)}
        <a class="link" href={link.url} target={link.isOutside ? '_blank' : undefined} rel="noopener">{link.title}</a>
      {/each}
      {#each queries as query, at (at)}
        <div class="query" role="group" aria-label="Query {query.refId}">
          <span class="mono dim cut" title={query.text}>{query.text}</span>
          <a class="button quiet small" href={exploreUrl(query)}>Explore</a>
          {#if !query.isHidden}<AlertWhen
              query={query.text}
              language={LANGUAGES[query.signal]}
              facts={query.facts}
            />{/if}
        </div>
      {/each}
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
  .entries {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    width: min(420px, 80vw);
  }
  .link {
    padding: 2px 6px;
  }
  .query {
    display: flex;
    align-items: center;
    padding: 2px 0 2px 10px;
    white-space: nowrap;
  }
  .query span {
    flex: 1;
  }
</style>
