<!-- Bar above every page: palette, tenant, time range, refresh, saved views, link. -->
<script lang="ts">
  import { server } from '../api/info.svelte'
  import { refresh } from '../api/refresh'
  import { session } from '../api/session.svelte'
  import Icon from '../components/Icon.svelte'
  import Menu from '../components/Menu.svelte'
  import Part from '../components/Part.svelte'
  import { copyText } from '../state/notice.svelte'
  import { loadPart } from '../state/parts'
  import { go, permanentAddress, route } from '../state/route.svelte'
  import { settings, THEMES } from '../state/settings.svelte'
  import RangePicker from './RangePicker.svelte'

  interface Props {
    title: string
    hasRange: boolean
    openPalette: () => void
    openHelp: () => void
  }
  let { title, hasRange, openPalette, openHelp }: Props = $props()

  const INTERVALS = [5, 10, 30, 60, 300]
  const intervalText = (seconds: number) => (seconds % 60 === 0 ? `${seconds / 60} min` : `${seconds} s`)
  const refreshText = $derived(route.refreshMs > 0 ? `Every ${intervalText(route.refreshMs / 1000)}` : 'Refresh off')
  const themeIcons = { auto: 'auto', light: 'sun', dark: 'moon' } as const

  function nextTheme(): void {
    settings.setTheme(THEMES[(THEMES.indexOf(settings.theme) + 1) % THEMES.length] ?? 'auto')
  }
</script>

<header>
  <h1>{title}</h1>
  <button class="button search" title="Search or jump to…" onclick={openPalette}>
    <Icon name="search" size={14} /><span class="words">Search or jump to…</span><kbd>Ctrl K</kbd>
  </button>
  <span class="gap"></span>
  {#if server.start?.incident ?? route.get('save')}
    <Part load={() => import('./incident/Incident.svelte')} />
  {/if}
  {#if route.tenant && !session.isEnabled}
    <button class="button" title="Tenant of all requests; click to change" onclick={() => go({ tenant: null })}>
      {route.tenant}
    </button>
  {/if}
  {#if hasRange}<RangePicker />{/if}
  <button class="button icon" aria-label="Refresh" title="Refresh" onclick={refresh}>
    <Icon name="refresh" />
  </button>
  <span class="wide">
    <Menu label="{refreshText}: automatic refresh" align="right">
      {#snippet button()}{refreshText}<Icon name="down" size={12} />{/snippet}
      {#snippet children(close)}
        {#each [0, ...INTERVALS] as seconds (seconds)}
          <button
            class="button quiet choice"
            onclick={() => {
              go({ refresh: seconds ? `${seconds}s` : null }, { replace: true })
              close()
            }}
          >
            {seconds ? `Every ${intervalText(seconds)}` : 'Off'}
          </button>
        {/each}
      {/snippet}
    </Menu>
  </span>
  {#if server.has('documents') && session.can('read')}
    <span class="wide">
      <Menu label="" align="right">
        {#snippet button()}Views<Icon name="down" size={12} />{/snippet}
        {#snippet children(close)}
          {#await loadPart(() => import('./SavedViews.svelte')) then part}{#if part}<part.default
                {close}
              />{/if}{/await}
        {/snippet}
      </Menu>
    </span>
  {/if}
  <button
    class="button wide"
    title="Copies the URL with an absolute time range"
    onclick={() => copyText(permanentAddress(), 'Link copied, with an absolute time range.')}
  >
    <Icon name="link" size={14} />Copy link
  </button>
  <button
    class="button quiet icon wide"
    aria-label="Theme: {settings.theme}"
    title="Theme: {settings.theme}"
    onclick={nextTheme}
  >
    <Icon name={themeIcons[settings.theme]} />
  </button>
  <button
    class="button quiet icon wide"
    aria-label="Keyboard shortcuts"
    title="Keyboard shortcuts  ?"
    onclick={openHelp}
  >
    <Icon name="help" />
  </button>
  {#if session.isEnabled}<Part load={() => import('./session/UserMenu.svelte')} />
  {:else if session.info?.open_to_network}<Part load={() => import('./session/OpenServerNotice.svelte')} />{/if}
</header>

<style>
  header {
    display: flex;
    align-items: center;
    flex-wrap: wrap;
    justify-content: flex-end;
    gap: 6px;
    min-height: 44px;
    padding: 0 12px;
    border-bottom: 1px solid var(--line);
    min-width: 0;
  }
  h1 {
    min-width: 64px;
  }
  .search {
    flex: 100 0 36px;
    max-width: 260px;
    overflow: hidden;
    color: var(--dim);
    background: var(--sunk);
  }
  .search kbd {
    margin-left: auto;
  }
  .choice {
    display: flex;
    width: 100%;
  }
  @media (max-width: 1000px) {
    .search {
      flex: none;
    }
    .search .words,
    .search kbd {
      display: none;
    }
  }
  @media (max-width: 720px) {
    header {
      padding: 4px 8px;
    }
    .wide {
      display: none;
    }
  }
</style>
