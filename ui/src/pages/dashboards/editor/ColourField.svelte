<!-- Chooses a colour by name, or any other. -->
<script lang="ts">
  import { colourOf } from '../colours'

  interface Props {
    label: string
    value: string | undefined
    choose: (colour: string) => void
  }
  let { label, value, choose }: Props = $props()

  const NAMES = 'green yellow orange red blue purple text dark-green dark-red dark-blue light-green light-red'.split(
    ' ',
  )
</script>

<span class="colour">
  <i style:background={colourOf(value) ?? 'transparent'}></i>
  <select class="input" aria-label={label} value={value ?? ''} onchange={(event) => choose(event.currentTarget.value)}>
    {#each [...new Set([...NAMES, value ?? ''])] as name (name)}<option value={name}>{name || 'none'}</option>{/each}
  </select>
</span>

<style>
  .colour {
    display: flex;
    align-items: center;
    gap: 6px;
  }
  i {
    width: 14px;
    height: 14px;
    border: 1px solid var(--edge);
    border-radius: 3px;
  }
</style>
