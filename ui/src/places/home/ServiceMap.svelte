<!-- Services and their calls: a line is as wide as the rate, and its colour and pattern say how many calls fail. -->
<script lang="ts">
  import ErrorBox from '../../components/ErrorBox.svelte'
  import Waiting from '../../components/Waiting.svelte'
  import type { Query } from '../../api/query.svelte'
  import { href } from '../../state/route.svelte'
  import { percentText, secondsText, threeDigits } from '../../state/units'
  import type { Call } from './map'
  import { foldCalls, layout, namesIn, type MapPoint } from './mapLayout'
  import type { ServiceHealth } from './services'

  let { services, calls, wanted }: { services: ServiceHealth[]; calls: Query<Call[]>; wanted: string } = $props()

  const [NODE_W, NODE_H, GAP_X, GAP_Y] = [176, 52, 130, 30]

  const PEER_ATTRIBUTES = ['peer.service', 'db.namespace', 'db.name', 'db.system', 'db.system.name', 'server.address']
  const ROWS_MAX = 9
  const [ZOOM_MIN, ZOOM_STEP] = [0.15, 1.4]

  let isUnfolded = $state(false)
  let zoom = $state(1)

  const isWanted = (name: string) => name.toLowerCase().includes(wanted.trim().toLowerCase())
  const matching = $derived((calls.data ?? []).filter(({ from, to }) => isWanted(from) || isWanted(to)))
  const folded = $derived(foldCalls(matching, ROWS_MAX))
  const shown = $derived(isUnfolded ? matching : folded)
  const map = $derived(layout(namesIn(shown).sort(), shown))
  const known = $derived(new Map(services.map((one) => [one.name, one])))
  const most = $derived(Math.max(0.001, ...(calls.data ?? []).map((call) => call.perSecond)))
  const x = (column: number) => 16 + column * (NODE_W + GAP_X)
  const y = (row: number) => 16 + row * (NODE_H + GAP_Y)

  /** A curve from the right side of the caller to the left side of the called service. */
  function curve(points: MapPoint[]): string {
    return points
      .slice(1)
      .map((to, at) => {
        const from = points[at] ?? to
        // Between the services a line goes straight through the width of a box.
        const start = at === 0 ? x(from.column) + NODE_W : x(from.column)
        const [y1, y2] = [y(from.row) + NODE_H / 2, y(to.row) + NODE_H / 2]
        const pass = at === 0 ? `M${start} ${y1}` : `H${x(from.column) + NODE_W}`
        const left = x(from.column) + NODE_W
        const bend = Math.max(40, Math.abs(x(to.column) - left) / 2)
        return `${pass}C${left + bend} ${y1} ${x(to.column) - bend} ${y2} ${x(to.column)} ${y2}`
      })
      .join('')
  }
  const label = (points: MapPoint[]) => {
    const [before, last] = [points.at(-2), points.at(-1)]
    return { x: x(last?.column ?? 0) - GAP_X / 2, y: (y(before?.row ?? 0) + y(last?.row ?? 0)) / 2 + NODE_H / 2 - 8 }
  }
  const colour = (share: number) =>
    share > 0.02 ? 'var(--bar-error)' : share > 0.005 ? 'var(--bar-warn)' : 'var(--edge)'
  /** A database or external service sends no spans, so its link leads to the client spans that name it. */
  const peerUrl = (name: string) =>
    href('traces', { q: `{ ${PEER_ATTRIBUTES.map((key) => `span.${key} = ${JSON.stringify(name)}`).join(' || ')} }` })
  const callUrl = (call: Call) =>
    !known.has(call.to)
      ? peerUrl(call.to)
      : href('traces', {
          q: `{ resource.service.name = ${JSON.stringify(call.from)} } > { resource.service.name = ${JSON.stringify(call.to)}${call.failedShare > 0 ? ' && status = error' : ''} }`,
        })
</script>

<div class="row heading">
  <h2>Service map</h2>
  {#if folded.length < matching.length}
    <span class="dim">{shown.length} of {matching.length} connections, by failures and traffic</span>
    <button class="button small" aria-pressed={isUnfolded} onclick={() => (isUnfolded = !isUnfolded)}>Show all</button>
  {/if}
  {#if shown.length > 0}
    <button class="button small quiet" disabled={zoom <= ZOOM_MIN} onclick={() => (zoom /= ZOOM_STEP)}>Smaller</button>
    <button class="button small quiet" disabled={zoom > 0.99} onclick={() => (zoom *= ZOOM_STEP)}>Larger</button>
  {/if}
</div>
<Waiting query={calls} />
{#if calls.error}<ErrorBox error={calls.error} retry={() => calls.again()} />{/if}
{#if map.services.size > 0}
  <div class="map">
    <svg
      viewBox="0 0 {x(map.columns)} {y(map.rows)}"
      width={x(map.columns) * zoom}
      height={y(map.rows) * zoom}
      role="group"
      aria-label="Map of services"
    >
      {#each map.lines as { call, points } (call.from + '\n' + call.to)}
        <a href={callUrl(call)}>
          <title>
            {call.from} calls {call.to}: {threeDigits(call.perSecond)} per second. Of all requests to {call.to}, {percentText(
              call.failedShare,
            )} fail.
          </title>
          <path class="reach" d={curve(points)} />
          <path
            d={curve(points)}
            style:stroke={colour(call.failedShare)}
            style:stroke-width="{1.5 + 4 * (call.perSecond / most)}px"
            stroke-dasharray={call.failedShare > 0.02 ? '10 4' : undefined}
          />
        </a>
      {/each}
      <!-- Labels follow all lines, so that no line strikes through one. -->
      {#each map.lines as { call, points }, at (at)}
        <text x={label(points).x} y={label(points).y} class:failed={call.failedShare > 0.005}>
          {threeDigits(call.perSecond)}/s{call.failedShare > 0.005 ? ` · ${percentText(call.failedShare)}` : ''}
        </text>
      {/each}
      {#each map.services as [name, point] (name)}
        {@const service = known.get(name)}
        <a
          href={service ? href('traces', { q: `{ resource.service.name = ${JSON.stringify(name)} }` }) : peerUrl(name)}
        >
          <title>{name}</title>
          <rect
            x={x(point.column)}
            y={y(point.row)}
            width={NODE_W}
            height={NODE_H}
            rx="6"
            stroke-dasharray={service ? undefined : '4 3'}
            style:stroke={colour(service?.failedShare ?? 0)}
          />
          <text class="name" x={x(point.column) + 12} y={y(point.row) + 21}>
            {name.length > 21 ? name.slice(0, 20) + '…' : name}
          </text>
          <text class="facts" x={x(point.column) + 12} y={y(point.row) + 39}>
            {service ? '' : 'database or external'}{service?.requestRate
              ? `${threeDigits(service.requestRate)}/s`
              : ''}{service?.p95S ? ` · ${secondsText(service.p95S)}` : ''}{service && service.failedShare > 0.0005
              ? ` · ${percentText(service.failedShare)} fail`
              : ''}
          </text>
        </a>
      {/each}
    </svg>
  </div>
{:else if calls.data && !calls.loading}
  <p class="dim">No calls between {wanted ? 'matching ' : ''}services in this range.</p>
{/if}

<style>
  .heading {
    flex-wrap: wrap;
    margin: 20px 0 4px;
  }
  .map {
    max-height: 780px;
    overflow: auto;
  }
  path {
    fill: none;
  }
  .reach {
    stroke: transparent;
    stroke-width: 16px;
  }
  a:hover path:not(.reach) {
    stroke: var(--leaf) !important;
  }
  rect {
    fill: var(--card);
    stroke-width: 1.5px;
  }
  a:hover rect {
    fill: var(--hover);
  }
  text {
    fill: var(--dim);
    stroke: var(--page);
    stroke-width: 4px;
    pointer-events: none;
    paint-order: stroke;
    font-size: 11px;
    text-anchor: middle;
    font-variant-numeric: tabular-nums;
  }
  .name,
  .facts {
    stroke: none;
    text-anchor: start;
  }
  .name {
    fill: var(--ink);
    font-size: 13px;
    font-weight: 600;
  }
  .failed {
    fill: var(--error);
    font-weight: 600;
  }
  p {
    padding: 8px 0;
  }
</style>
