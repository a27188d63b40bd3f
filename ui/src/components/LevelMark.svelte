<!-- The level of a log line. All marks have the same width, so that they form a column. -->
<script lang="ts">
  import type { Level } from '../api/loki'

  interface Props {
    level: Level
    /** Only the first letter, for narrow lists. */
    isShort?: boolean
  }
  let { level, isShort = false }: Props = $props()
</script>

<span class={['level', `level-${level}`, { short: isShort }]} title={level}>
  {level === 'unknown' ? '–' : isShort ? level[0] : level}
</span>

<style>
  span {
    --fill: var(--hover);
    display: inline-block;
    flex: none;
    width: 46px;
    border-radius: 4px;
    background: var(--fill);
    font: 600 var(--size-xs) / 18px var(--sans);
    text-align: center;
    text-transform: uppercase;
    white-space: nowrap;
  }
  .short {
    width: 18px;
  }
  .level-unknown {
    --fill: var(--sunk);
  }
  .level-info {
    --fill: var(--info-tint);
  }
  .level-warn {
    --fill: var(--warn-tint);
  }
  .level-error,
  .level-fatal {
    --fill: var(--error-tint);
    box-shadow: inset 0 0 0 1px color-mix(in srgb, currentColor 30%, transparent);
  }
</style>
