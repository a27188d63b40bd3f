<!-- Lines for the configuration file, with a button that copies them. -->
<script lang="ts">
  import { copyText } from '../state/notice.svelte'

  let { text }: { text: string } = $props()
</script>

<div class="card row">
  <pre class="mono gap">{text}</pre>
  <button type="button" class="button small" onclick={() => copyText(text, 'Configuration copied.')}>Copy</button>
</div>

<style>
  div {
    align-items: start;
    padding: 8px 10px;
    background: var(--sunk);
  }
  pre {
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
</style>
