<!-- What a dashboard needs in place of the bar while it fills the window: its range, the age of its data, and the way back. -->
<script lang="ts">
  import { isLoading, showsOldAnswers } from '../../api/activity'
  import { addShortcuts } from '../../state/keys.svelte'
  import { go, route } from '../../state/route.svelte'
  import { agoText, rangeText } from '../../state/time'

  /** Time that a refresh may take before its data counts as overdue. */
  const GRACE_MS = 60_000

  let clockMs = $state(Date.now())
  /** The `now` of the last queries that were all answered. */
  let answeredMs = $state(route.nowMs)
  const isOverdue = $derived(route.refreshMs > 0 && clockMs - answeredMs > 2 * route.refreshMs + GRACE_MS)

  const exit = () => go({ kiosk: null })

  $effect(() => addShortcuts([{ keys: 'Escape', label: 'exit the kiosk mode', run: exit }]))
  $effect(() => {
    const timer = setInterval(() => {
      clockMs = route.fixedNowMs ?? Date.now()
      if (!isLoading() && !showsOldAnswers()) answeredMs = route.nowMs
    }, 1000)
    return () => clearInterval(timer)
  })
</script>

<span class="dim">{rangeText(route.from, route.to, route.range, route.zone)} ·</span>
<span class={isOverdue ? 'level-error' : 'dim'} role="timer">Updated {agoText(answeredMs, clockMs)}</span>
<button class="button quiet" title="Shows the navigation  Esc" onclick={exit}>Exit kiosk</button>

<style>
  [role='timer'] {
    font-variant-numeric: tabular-nums;
  }
</style>
