<!-- Pages on the left, or at the bottom of a narrow window. -->
<script lang="ts">
  import Icon from '../components/Icon.svelte'
  import Logo from '../components/Logo.svelte'
  import { translated } from '../language/resource'
  import { hasQuery, href, lastHref, route, type PageName } from '../state/route.svelte'
  import type { Page } from './pages'

  let { pages }: { pages: Page[] } = $props()

  /** Last address of a page with the present range. Lines and spans of the same service follow each other. */
  function urlOf(page: PageName): string {
    const [from, to] = [route.page, page]
    const isOther = (from === 'logs' && to === 'traces') || (from === 'traces' && to === 'logs')
    const query = isOther && !hasQuery(to) ? translated(from, route.get('q'), to) : ''
    return query ? href(to, { q: query }) : lastHref(to)
  }
  const links = $derived((void route.params, pages.map((page) => ({ page, url: urlOf(page.name) }))))
</script>

<nav aria-label="Pages">
  <a class="logo" href={href('home')} aria-label="Trefoil, home"><Logo size={26} /></a>
  {#each links as { page, url } (page.name)}
    <a
      class="page"
      href={url}
      aria-current={route.page === page.name ? 'page' : undefined}
      title="{page.title}  g {page.key}"
    >
      <Icon name={page.icon} size={20} />{page.title}
    </a>
  {/each}
</nav>

<style>
  nav {
    grid-row: 1 / 3;
    display: flex;
    flex-direction: column;
    align-items: center;
    gap: 4px;
    padding: 8px 4px;
    border-right: 1px solid var(--line);
    background: var(--sunk);
    overflow: hidden auto;
  }
  .logo {
    display: grid;
    place-content: center;
    height: 32px;
    margin-bottom: 4px;
  }
  .page {
    display: grid;
    justify-items: center;
    gap: 1px;
    width: 70px;
    padding: 5px 0 3px;
    border-radius: var(--round);
    color: var(--dim);
    font-size: 11px;
    line-height: 16px;
  }
  .page:hover {
    background: var(--hover);
    text-decoration: none;
  }
  .page[aria-current] {
    background: var(--card);
    color: var(--leaf);
    box-shadow: 0 0 0 1px var(--line);
  }
  @media (max-width: 720px) {
    nav {
      grid-row: 3;
      flex-direction: row;
      gap: 2px;
      overflow-x: auto;
      padding: 2px 4px;
      border-right: 0;
      border-top: 1px solid var(--line);
    }
    .logo {
      display: none;
    }
    .page {
      flex: 1 0 auto;
      width: auto;
      padding: 5px 6px;
    }
  }
</style>
