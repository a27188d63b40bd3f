<!-- A bar for each row, or bars over time where rows have nothing but a time. -->
<script lang="ts">
  import { timesOf } from '../frames'
  import type { FieldSettings } from '../model'
  import Bars from './Bars.svelte'
  import type { PanelProps } from './kinds'
  import TimeSeries from './TimeSeries.svelte'

  let props: PanelProps = $props()

  const isOverTime = $derived(
    props.frames.some(timesOf) && !props.frames.some(({ columns }) => columns.some(({ type }) => type === 'string')),
  )
  const asBars = (settings: FieldSettings): FieldSettings => {
    const mode = String(props.panel.options?.stacking ?? 'none')
    // Bars that are not stacked stand before each other.
    const fillOpacity = mode === 'none' ? 35 : 80
    return {
      ...settings,
      custom: { axisSoftMin: 0, ...settings.custom, fillOpacity, drawStyle: 'bars', stacking: { mode } },
    }
  }
  const frames = $derived(
    props.frames.map((frame) => ({
      ...frame,
      columns: frame.columns.map((column) => ({ ...column, settings: asBars(column.settings) })),
    })),
  )
  const panel = $derived({
    ...props.panel,
    fieldConfig: { ...props.panel.fieldConfig, defaults: asBars(props.panel.fieldConfig?.defaults ?? {}) },
  })
</script>

{#if isOverTime}<TimeSeries {...props} {panel} {frames} />{:else}<Bars {...props} />{/if}
