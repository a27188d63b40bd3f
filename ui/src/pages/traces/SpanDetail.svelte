<!-- A span in full: attributes, events, its log lines, and the ways that lead on from it. -->
<script lang="ts">
  import { exceptionOfSpan } from '../../api/exceptions'
  import type { Line } from '../../api/loki'
  import { isPlaceholder, type Span } from '../../api/tempo'
  import ExceptionBox from '../../components/ExceptionBox.svelte'
  import FieldTable, { type FieldRow } from '../../components/FieldTable.svelte'
  import Icon from '../../components/Icon.svelte'
  import { traceLinesQuery } from '../../language/logql'
  import { quoted } from '../../language/tokens'
  import { traceValue } from '../../language/traceql'
  import { href, open, route } from '../../state/route.svelte'
  import { clockText } from '../../state/time'
  import { secondsText } from '../../state/units'
  import SpanLinks from './SpanLinks.svelte'

  interface Props {
    span: Span
    traceId: string
    /** Time on the critical path that no child covers. */
    selfMs: number
    lines: Line[]
    traceLines: Line[]
    close: () => void
  }
  let { span, traceId, selfMs, lines, traceLines, close }: Props = $props()

  const MARGIN_MS = 60_000

  const rows = (labels: Record<string, string>, scope: string) =>
    Object.entries(labels).map(([name, value]): FieldRow<string> => ({ name, value, field: `${scope}.${name}` }))
  const exception = $derived(exceptionOfSpan(span, lines))
  const times = $derived({ from: Math.round(span.startMs - MARGIN_MS), to: Math.round(span.endMs + MARGIN_MS) })
  /** A collector of files may give the service another name than its spans have. */
  function linesQuery(line?: Line): string {
    const service = line?.labels.service_name ?? span.service
    const isNamed = traceLines.some(({ labels }) => labels.service_name === service)
    return traceLinesQuery([traceId], isNamed ? `{service_name=${quoted(service)}}` : undefined)
  }
  const logsUrl = $derived(href('logs', { q: linesQuery(lines[0]), ...times }))
  const similarUrl = $derived(
    href('traces', {
      q: `{ resource.service.name = ${JSON.stringify(span.service)} && name = ${JSON.stringify(span.name)} }`,
    }),
  )

  const findValue = (field: string, value: string, keep: boolean) => {
    const condition = `${field} ${keep ? '=' : '!='} ${traceValue(field, value)}`
    open(href('traces', { q: `{ ${condition} }` }))
  }
</script>

<aside aria-label="Span">
  <header>
    <h2>{span.name}</h2>
    <span class="gap"></span>
    <button class="button quiet icon" onclick={close} aria-label="Close" title="Close  Esc">
      <Icon name="close" />
    </button>
  </header>
  {#if isPlaceholder(span)}
    <p class="facts"><strong>{secondsText((span.endMs - span.startMs) / 1000)}</strong></p>
    <p>Your role has no access to this span, so only its timing is shown.</p>
  {:else}
    <p class="facts">
      <a href={href('service', { name: span.service })}><strong>{span.service}</strong></a> · {span.kind || 'internal'} ·
      <strong>{secondsText((span.endMs - span.startMs) / 1000)}</strong>
      {#if selfMs > 0}· {secondsText(selfMs / 1000)} self time on the critical path{/if}
    </p>
    {#if exception}<ExceptionBox {exception} service={span.service} />{/if}
    {#if exception && !exception.message.includes(span.statusMessage)}<p>Status: {span.statusMessage}</p>{/if}
    <div class="actions">
      <a class="button" href={logsUrl}>Logs</a>
      <a class="button" href={similarUrl}>Similar spans</a>
    </div>
    {#if lines.length > 0}
      <h3>Log lines</h3>
      <ul>
        {#each lines as line, index (index)}
          <li>
            <a
              href={href('logs', {
                q: linesQuery(line),
                open: line.id,
                ...times,
              })}
            >
              <b class="level-{line.level}">{line.level[0]?.toUpperCase()}</b>
              <time>{clockText(line.ms, route.zone)}</time>
              {line.shown}
            </a>
          </li>
        {/each}
      </ul>
    {/if}
    {#if span.kind === 'producer' || span.links.length > 0}<h3>Links</h3>
      <SpanLinks {span} />{/if}
    {#if span.events.length > 0}
      <h3>Events</h3>
      {#each span.events as event, at (at)}
        <details open={span.events.length < 4 && event.name !== 'exception'}>
          <summary><time>+{secondsText((event.ms - span.startMs) / 1000)}</time> {event.name}</summary>
          <dl>
            {#each Object.entries(event.attributes) as [name, value] (name)}<dt>{name}</dt>
              <dd class:lines={value.includes('\n')}>{value}</dd>{/each}
          </dl>
        </details>
      {/each}
    {/if}
    {#if Object.keys(span.attributes).length > 0}<FieldTable
        title="Attributes"
        rows={rows(span.attributes, 'span')}
        keep={findValue}
      />{/if}
    <FieldTable title="Resource" rows={rows(span.resource, 'resource')} keep={findValue} />
  {/if}
  <p class="dim mono">span {span.id}{span.scope && ` · ${span.scope}`}</p>
</aside>

<style>
  aside {
    overflow: auto;
    padding: 8px 16px 24px;
    border-left: 1px solid var(--line);
    background: var(--card);
  }
  header {
    display: flex;
    align-items: center;
  }
  h2 {
    overflow-wrap: anywhere;
  }
  h3 {
    margin: 16px 0 4px;
    color: var(--dim);
  }
  .facts {
    margin: 4px 0;
  }
  .facts a {
    text-decoration: underline;
  }
  .actions {
    display: flex;
    gap: 6px;
    margin: 8px 0;
  }
  ul {
    font: var(--mono);
  }
  li a {
    display: block;
    max-height: 62px;
    padding: 2px 0;
    overflow: hidden;
    overflow-wrap: anywhere;
    color: inherit;
  }
  li a:hover {
    background: var(--hover);
    text-decoration: none;
  }
  time {
    color: var(--dim);
  }
  summary {
    cursor: pointer;
  }
  dl {
    display: grid;
    grid-template-columns: fit-content(50%) minmax(0, 1fr);
    gap: 0 12px;
    padding: 2px 4px 6px 16px;
    font: var(--mono);
  }
  dt {
    color: var(--dim);
    overflow: hidden;
    text-overflow: ellipsis;
  }
  dd {
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
  .lines {
    grid-column: 1 / -1;
  }
  p {
    margin: 6px 0;
  }
</style>
