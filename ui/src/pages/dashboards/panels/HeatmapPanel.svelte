<!-- Buckets of a histogram over time. -->
<script lang="ts">
  import Heatmap from '../../../components/Heatmap.svelte'
  import { heatColours } from '../heatColours'
  import { valueFormat } from '../valueFormat'
  import { heatmapData } from './heatmap'
  import type { PanelProps } from './kinds'

  let { panel, frames }: PanelProps = $props()

  const data = $derived(heatmapData(panel, frames))
  const colours = $derived(heatColours(panel))
  const format = $derived(
    valueFormat((panel.options?.yAxis as { unit?: string } | undefined)?.unit ?? panel.fieldConfig?.defaults?.unit),
  )
</script>

{#if data.bounds.length > 0}
  <Heatmap
    {data}
    format={(value) => (Number.isFinite(value) ? format(value) : '∞')}
    {colours}
    label="{panel.title} over time"
  />
{:else}<p class="dim">No data</p>{/if}

<style>
  p {
    padding: 12px;
    text-align: center;
  }
</style>
