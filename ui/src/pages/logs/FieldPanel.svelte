<!-- Fields of the lines with the counts of their values. A value can be kept or dropped by one click. -->
<script lang="ts">
  import { fetchDetectedLabels, fetchFields, fetchLogValues, levelOf } from '../../api/loki'
  import Icon from '../../components/Icon.svelte'
  import ValueCounts, { type ValueCount } from '../../components/ValueCounts.svelte'
  import { countQuery, selectorOf, withParser, type FieldName } from '../../language/logql'
  import { query as ask } from '../../api/query.svelte'
  import { route } from '../../state/route.svelte'

  interface Props {
    query: string
    columns: string[]
    keep: (field: FieldName, value: string, keep: boolean) => void
    toggleColumn: (name: string) => void
  }
  let { query, columns, keep, toggleColumn }: Props = $props()

  interface Field extends FieldName {
    distinct: number
    type: string
  }

  /** Labels that say most about a line; they are open at first. */
  const FIRST = ['service_name', 'detected_level', 'level', 'severity']

  const VALUES_MAX = 10

  let wanted = $state('')
  let toggled = $state.raw<Record<string, boolean>>({})
  /** Numbers of values that open fields list. */
  const counted = $state<Record<string, number>>({})

  const labels = ask((signal) => fetchDetectedLabels(selectorOf(query), route.range, signal))
  const fields = ask((signal) => fetchFields(query, route.range, signal))

  const groups = $derived.by(() => {
    const fromLabels = (labels.data ?? []).map(({ label, cardinality }): Field => ({
      name: label,
      origin: 'label',
      distinct: cardinality,
      type: 'string',
    }))
    const known = new Set(fromLabels.map((field) => field.name))
    // The server reads the level of every line; a field of that name would say the same again.
    const others = (fields.data ?? []).filter(({ label }) => !known.has(label) && label !== 'level')
    const detected = others.map(({ label, cardinality, parsers, type }): Field => {
      const parser = parsers?.includes('logfmt') && !parsers.includes('json') ? 'logfmt' : parsers?.[0]
      return { name: label, origin: parser ? 'line' : 'metadata', parser, distinct: cardinality, type }
    })
    const rank = (field: Field) => (FIRST.indexOf(field.name) + 1 || 99) + (field.distinct > 1 ? 0 : 100)
    const matching = (list: Field[]) =>
      list
        .filter((field) => field.name.toLowerCase().includes(wanted.toLowerCase()))
        .sort((a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name))
    return [
      {
        title: 'Labels',
        fields: matching([...fromLabels, ...detected.filter((field) => field.name === 'detected_level')]),
      },
      {
        title: 'Metadata',
        fields: matching(detected.filter((field) => field.origin === 'metadata' && field.name !== 'detected_level')),
      },
      { title: 'Parsed fields', fields: matching(detected.filter((field) => field.origin === 'line')) },
    ].filter((group) => group.fields.length > 0)
  })

  /** Exact counts over the whole range. */
  async function counts(field: Field, signal: AbortSignal): Promise<ValueCount[]> {
    const { startMs, endMs } = route.range
    const all = countQuery(withParser(query, field), endMs - startMs, [field.name])
    const found = await fetchLogValues(`topk(${VALUES_MAX}, ${all})`, endMs, { signal })
    counted[field.origin + field.name] = found.filter(({ labels }) => labels[field.name]).length
    return found
      .map(({ labels, value }) => ({ value: labels[field.name] ?? '', count: value }))
      .sort((a, b) => b.count - a.count)
  }

  const isOpen = (field: Field) =>
    toggled[field.origin + field.name] ?? (FIRST.slice(0, 2).includes(field.name) && field.distinct > 0)
  /** Only labels are counted exactly. Other fields are counted in a sample of lines, until their values are listed. */
  function countText(field: Field): string {
    if (field.origin === 'label') return String(field.distinct)
    const listed = isOpen(field) ? (counted[field.origin + field.name] ?? 0) : 0
    return listed > 0 && listed < VALUES_MAX - 1 ? String(listed) : `${Math.max(listed, field.distinct)}+`
  }
  const toggle = (field: Field) => (toggled = { ...toggled, [field.origin + field.name]: !isOpen(field) })
</script>

<aside aria-label="Fields">
  <input class="input" type="search" placeholder="Find a field" aria-label="Find a field" bind:value={wanted} />
  {#each groups as group (group.title)}
    <section>
      <h2>{group.title}</h2>
      {#each group.fields as field (field.origin + field.name)}
        <div class="field">
          <button class="name" aria-expanded={isOpen(field)} onclick={() => toggle(field)}>
            <span class="cut">{field.name === 'detected_level' ? 'level' : field.name}</span><span class="count">
              {countText(field)}
            </span>
          </button>
          <button
            class="column"
            class:shown={columns.includes(field.name)}
            aria-pressed={columns.includes(field.name)}
            title="Show as a column"
            aria-label="Show {field.name} as a column"
            onclick={() => toggleColumn(field.name)}
          >
            <Icon name="columns" size={14} />
          </button>
        </div>
        {#if isOpen(field)}
          <ValueCounts
            load={(signal) => counts(field, signal)}
            colour={field.name === 'detected_level' ? (value) => `var(--bar-${levelOf(value)})` : undefined}
            keep={(value, kept) => keep(field, value, kept)}
          />
        {/if}
      {/each}
    </section>
  {:else}
    {#if !labels.loading}<p class="dim">{wanted ? 'No field matches.' : 'No fields in this range.'}</p>{/if}
  {/each}
</aside>

<style>
  aside {
    overflow: auto;
    padding: 8px 8px 16px 12px;
    border-right: 1px solid var(--line);
  }
  .input {
    width: 100%;
  }
  section {
    margin-top: 12px;
  }
  h2 {
    padding: 0 6px 2px;
    color: var(--dim);
    font-size: 11px;
    letter-spacing: 0.02em;
  }
  .field {
    display: flex;
    border-radius: 4px;
  }
  .field:hover {
    background: var(--hover);
  }
  .name {
    flex: 1;
    display: flex;
    justify-content: space-between;
    gap: 8px;
    min-width: 0;
    padding: 2px 6px;
    border: 0;
    background: none;
    text-align: left;
    cursor: pointer;
  }
  .name[aria-expanded='true'] {
    font-weight: 600;
  }
  .count {
    color: var(--dim);
    font-weight: 400;
    font-variant-numeric: tabular-nums;
  }
  .column {
    width: 24px;
    padding: 0;
    border: 0;
    background: none;
    color: var(--dim);
    cursor: pointer;
    opacity: 0;
  }
  .field:hover .column,
  .column:focus-visible,
  .column.shown {
    opacity: 1;
  }
  .column.shown {
    color: var(--leaf);
  }
  @media (pointer: coarse) {
    .column {
      opacity: 1;
      width: 40px;
    }
    .name {
      min-height: 40px;
      align-items: center;
    }
  }
</style>
