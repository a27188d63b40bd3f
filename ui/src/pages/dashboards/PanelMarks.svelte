<!-- Marks beside the title of a panel, whose tooltips say what limits its result. -->
<script lang="ts">
  import { secondsText } from '../../state/units'
  import type { worstOf } from './worstValues'

  interface Props {
    stepS: number
    worst: ReturnType<typeof worstOf> | undefined
    /** Whether a point shows the peak or the dip of its step. */
    hasExtremes: boolean
    /** Whether samples between two points do not show. */
    isSampled: boolean
    error: string | undefined
    warnings: string[]
    hint: string
  }
  let { stepS, worst, hasExtremes, isSampled, error, warnings, hint }: Props = $props()
</script>

{#if worst}
  <span
    class="dim worst cut"
    title="Each point is the {worst.kind} of values {secondsText(
      worst.resolutionS,
    )} apart. The last point is the value at the end of the range."
  >
    {worst.kind} per {secondsText(stepS)}
  </span>
{:else if hasExtremes}
  <span class="dim worst cut" title="If a step has a peak or a dip, its point shows the greater one.">
    extremes per {secondsText(stepS)}
  </span>
{:else if isSampled}
  <span
    class="dim worst cut"
    title="An outage or a peak between two points may not show. Zoom in, or edit a time series and choose Display → Each step shows."
  >
    sampled every {secondsText(stepS)}
  </span>
{/if}
{#if error}<span class="badge" data-tone="error" title={error}>!</span>{/if}
{#if warnings.length > 0}<span class="badge" data-tone="warn" title={warnings.join('\n')}>!</span>{/if}
{#if hint}<span class="badge" data-tone="warn" title={hint}>!</span>{/if}

<style>
  .worst {
    flex: 1000 1 0;
    font-size: var(--size-xs);
  }
</style>
