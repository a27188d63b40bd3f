<!-- A line in full: text, resource, metadata and fields, with the ways that lead on from it. -->
<script lang="ts">
  import { exceptionOfLine } from '../../api/exceptions'
  import { filterValue, textFields } from '../../api/lineFields'
  import type { Line } from '../../api/loki'
  import ExceptionBox from '../../components/ExceptionBox.svelte'
  import FieldTable, { type FieldRow } from '../../components/FieldTable.svelte'
  import Icon from '../../components/Icon.svelte'
  import LevelMark from '../../components/LevelMark.svelte'
  import SidePanel from '../../components/SidePanel.svelte'
  import type { FieldName } from '../../language/logql'
  import { copyText } from '../../state/notice.svelte'
  import { permanentAddress, route } from '../../state/route.svelte'
  import { clockText, dateText } from '../../state/time'
  import { jsonValues, prettyText } from './line'
  import { traceLink } from './traceLink'

  interface Props {
    line: Line
    /** URL of the line, if it is not on this page. */
    link?: string
    close: () => void
    showContext: () => void
    keep: (field: FieldName, value: string, keep: boolean) => void
    toggleColumn: (name: string) => void
  }
  let { line, link, close, showContext, keep, toggleColumn }: Props = $props()

  const text = $derived(prettyText(line.text))
  const exception = $derived(exceptionOfLine(line))
  const traceUrl = $derived(traceLink(line))
  const groups = $derived.by(() => {
    const rows = (labels: Record<string, string>, origin: FieldName['origin'], parser?: string) =>
      Object.entries(labels).map(([name, value]): FieldRow<FieldName> => ({
        name,
        value,
        field: { name, origin, parser },
      }))
    const known = new Set([...Object.keys(line.labels), ...Object.keys(line.metadata)])
    const fields = textFields(line).filter((field) => !known.has(field.name))
    const names = new Set(fields.map((field) => field.name))
    const parsed = Object.fromEntries(
      Object.entries(line.parsed).filter(([name]) => !names.has(name) && !name.startsWith('__')),
    )
    return [
      {
        title: 'Fields',
        rows: [...fields.map((field) => ({ name: field.name, value: field.value, field })), ...rows(parsed, 'line')],
      },
      {
        title: 'Metadata',
        rows: rows(line.metadata, 'metadata').filter(({ name }) => name !== 'exception_stacktrace'),
      },
      { title: 'Resource', rows: rows(line.labels, 'label') },
    ].filter((group) => group.rows.length > 0)
  })
</script>

<div class={['detail', { wide: exception?.stackTrace || line.text.includes('\n') }]}>
  <SidePanel label="Line" {close} leavesFocus>
    {#snippet heading()}
      <LevelMark level={line.level} />
      <h2>{line.labels.service_name ?? 'Log line'}</h2>
      <time class="caption">{dateText(line.ms, route.zone)}, {clockText(line.ms, route.zone)}</time>
    {/snippet}
    {#snippet actions()}
      {#if traceUrl}
        <a class="button" href={traceUrl} title="The trace of this line  x">
          <Icon name="traces" size={14} />Trace
        </a>
      {/if}
      <button class="button" onclick={showContext} title="Lines of the same stream before and after  o">
        <Icon name="logs" size={14} />Context
      </button>
      <button class="button" onclick={() => copyText(line.text, 'Line copied.')}>
        <Icon name="copy" size={14} />Copy
      </button>
      <button
        class="button"
        onclick={() => copyText(link ?? permanentAddress({ open: line.id }), 'Link to this line copied.')}
        title="Copies a link to this line  y"
      >
        <Icon name="link" size={14} />Link
      </button>
    {/snippet}
    <!-- prettier-ignore -->
    <pre>{#each jsonValues(text) as part, at (at)}{#if at % 2}<span class={{ string: part.startsWith('"') }}>{part}</span>{:else}{part}{/if}{/each}</pre>
    {#if exception}<ExceptionBox {exception} service={line.labels.service_name ?? ''} />{/if}
    {#each groups as { title, rows } (title)}
      <FieldTable
        {title}
        {rows}
        keep={(field, value, kept) => keep(field, filterValue(field, value), kept)}
        {toggleColumn}
      />
    {/each}
  </SidePanel>
</div>

<style>
  .detail {
    --side-panel-width: clamp(400px, 36vw, 680px);
    display: contents;
  }
  .wide {
    --side-panel-width: clamp(400px, 52vw, 1000px);
  }
  /* A panel of a dashboard shows the line in a dialog. */
  :global(dialog) .detail {
    --side-panel-width: 100%;
    position: relative;
    display: flex;
    height: 70vh;
  }
  pre {
    height: max-content;
    max-height: 45vh;
    overflow: auto;
    padding: var(--space-2) var(--space-3);
    border: 1px solid var(--line);
    border-radius: var(--round);
    background: var(--page);
    font: var(--mono);
    white-space: pre-wrap;
    overflow-wrap: anywhere;
    unicode-bidi: plaintext;
  }
  span {
    color: var(--warn);
  }
  .string {
    color: var(--info);
  }
</style>
