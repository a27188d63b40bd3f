<!-- A value with the links that its panel gives it: the first opens by a click, the others stand in its title. -->
<script lang="ts">
  import type { Snippet } from 'svelte'
  import type { ShownLink } from '../links'

  let { links, children }: { links: ShownLink[]; children: Snippet } = $props()
</script>

{#if links[0]}<a
    href={links[0].url}
    title={links.map((link) => link.title).join('\n')}
    target={links[0].isOutside ? '_blank' : undefined}
    rel={links[0].isOutside ? 'noopener noreferrer' : undefined}
  >
    {@render children()}
  </a>{:else}{@render children()}{/if}

<style>
  a {
    color: inherit;
    text-decoration: underline;
    text-decoration-color: color-mix(in srgb, currentColor 40%, transparent);
  }
</style>
