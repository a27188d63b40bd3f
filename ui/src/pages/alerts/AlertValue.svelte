<!-- The value of an alert beside its threshold, with a small chart of the last hour. -->
<script lang="ts">
  import type { ActiveAlert, Rule } from '../../api/alerts'
  import { NEW_ERRORS } from '../../api/errors'
  import { fetchLogSeries } from '../../api/loki'
  import { fetchSeries } from '../../api/prometheus'
  import { query as ask } from '../../api/query.svelte'
  import { route } from '../../state/route.svelte'
  import { HOUR_MS } from './lengths'
  import { COMPARISONS, formatOfRule } from './value'

  interface Props {
    rule: Rule
    alert: ActiveAlert
    /** Whether the chart may read an hour of log lines or spans, which would delay the other queries of a busy page. */
    readsRows?: boolean
  }
  let { rule, alert, readsRows = true }: Props = $props()

  const STEP_MS = 60_000
  const [WIDTH, HEIGHT, MARGIN] = [96, 22, 2]

  const operator = $derived(rule.condition?.comparison?.operator ?? '')
  const threshold = $derived(rule.condition?.comparison?.threshold)
  const format = $derived(formatOfRule(rule))
  const charted = $derived(rule.condition?.values ?? '')
  const isLogs = $derived(rule.condition?.language === 'logql')
  const hasChart = $derived(charted !== '' && (readsRows || !rule.condition?.readsRows))
  const endMs = $derived(Math.floor(route.nowMs / STEP_MS) * STEP_MS)
  /** Hundreds of rules may fire at once, so only those in view are queried. */
  let wasSeen = $state(false)

  const frame = ask((signal) => {
    if (!wasSeen || !hasChart) return undefined
    const range = { startMs: endMs - HOUR_MS, endMs }
    if (isLogs) return fetchLogSeries(charted, range, STEP_MS, { signal }).then((found) => found.frame)
    return fetchSeries(charted, range, STEP_MS / 1000, { signal })
  })
  /** The series of this alert, and its present value, which may be newer than the last step. */
  const values = $derived.by(() => {
    const isOwn = ([name, value]: [string, string]) => name === '__name__' || alert.labels[name] === value
    const own = frame.data?.series.find(({ labels }) => Object.entries(labels).every(isOwn))
    const past = own ? [...own.values] : Array<null>(HOUR_MS / STEP_MS).fill(null)
    return [...past, Number(alert.value)].map((value) => (Number.isFinite(value) ? value : null))
  })
  const yOf = $derived.by(() => {
    const all = [0, threshold ?? 0, ...values.map((value) => value ?? 0)]
    const [low, high] = [Math.min(...all), Math.max(...all)]
    return (value: number) => (HEIGHT - MARGIN - ((value - low) / (high - low || 1)) * (HEIGHT - 2 * MARGIN)).toFixed(1)
  })
  const path = $derived(
    values
      .map((value, at) => {
        if (value === null) return ''
        const point = `${(MARGIN + (at / (values.length - 1)) * (WIDTH - 2 * MARGIN)).toFixed(1)} ${yOf(value)}`
        // A line of no length is drawn as a dot, so a single value is visible.
        return (values[at - 1] ?? null) === null ? `M${point}h0` : `L${point}`
      })
      .join(''),
  )

  function watch(element: Element): () => void {
    const observer = new IntersectionObserver((entries) => (wasSeen ||= entries.some((one) => one.isIntersecting)))
    observer.observe(element)
    return () => observer.disconnect()
  }
</script>

<!-- The alert about a new error has no value that says anything. -->
{#if !rule.query.startsWith(NEW_ERRORS)}
  <span class="row" {@attach watch}>
    {#if hasChart}
      <span class={alert.state === 'firing' ? 'level-error' : 'level-warn'}>
        {#if frame.error}<span class="dim" title={frame.error.message}>no chart</span>
        {:else}
          <svg width={WIDTH} height={HEIGHT} role="img" aria-label="Values of the last hour" fill="none">
            {#if threshold !== undefined}
              <path d="M0 {yOf(threshold)}H{WIDTH}" stroke="var(--edge)" stroke-dasharray="2 2" />
            {/if}
            <path d={path} stroke="currentColor" stroke-width="2" stroke-linecap="round" stroke-linejoin="round" />
          </svg>
        {/if}
      </span>
    {/if}
    <span>
      <strong>{format(Number(alert.value))}</strong>{#if threshold !== undefined && operator !== '=='},
        {COMPARISONS[operator]}
        {format(threshold)}{/if}
    </span>
  </span>
{/if}

<style>
  svg {
    display: block;
  }
</style>
