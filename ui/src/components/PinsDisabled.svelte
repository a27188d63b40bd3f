<!-- Explains how to enable pins. -->
<script lang="ts">
  import ConfigText from './ConfigText.svelte'

  const SETTING = 'limits_config:\n  max_pinned_size_bytes: 10GB'
</script>

<p>New pins are disabled. To enable them, an operator sets a budget in the configuration file:</p>
<ConfigText text={SETTING} />
