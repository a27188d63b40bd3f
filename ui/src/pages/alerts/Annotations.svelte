<!-- The summary, the description and the links of an alert. -->
<script lang="ts">
  import type { Labels } from '../../api/series'

  let { annotations, sourceUrl = '' }: { annotations: Labels; sourceUrl?: string | undefined } = $props()

  /** Templates of an alert that does not fire have no values yet: `{{ $labels.service }}` becomes `‹service›`. */
  const readable = (text: string) => text.replace(/\{\{\s*\$(?:labels\.)?(\w+)[^}]*\}\}/g, '‹$1›')

  const texts = $derived(new Set([annotations.summary, annotations.description, annotations.message]))
  const links = $derived(
    Object.entries({
      Runbook: annotations.runbook_url ?? annotations.runbook ?? '',
      Dashboard: annotations.dashboard_url ?? '',
      Source: sourceUrl,
    }).filter(([, url]) => url !== ''),
  )
</script>

{#each texts as text, at (at)}
  {#if text}<p class="text" class:dim={at > 0}>{readable(text.trim())}</p>{/if}
{/each}
{#if links.length > 0}
  <p class="row wrap">
    {#each links as [title, url] (title)}
      <!-- Any sender can write these, so no other scheme becomes a link. -->
      {#if /^https?:\/\//i.test(url) && !url.includes('{{')}
        <a href={url} target="_blank" rel="noopener noreferrer">{title}</a>
      {:else}<span class="text dim">{title}: {readable(url)}</span>{/if}
    {/each}
  </p>
{/if}

<style>
  .text {
    white-space: pre-line;
    overflow-wrap: anywhere;
  }
  a {
    padding: 2px 0;
    text-decoration: underline;
  }
</style>
