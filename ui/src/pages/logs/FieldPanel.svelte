<!-- Fields of the lines with the counts of their values. A value can be kept or dropped by one click. -->
<script lang="ts">
  import { logFields, searchLogValues, type LogField as Field, type ValueCount } from '../../api/logValues'
  import { fetchDetectedLabels, fetchFields, levelOf } from '../../api/loki'
  import { ParsedQuery } from '../../api/parsedQuery'
  import { parseQuery } from '../../api/syntax'
  import FieldList from '../../components/FieldList.svelte'
  import Icon from '../../components/Icon.svelte'
  import { seriesColours } from '../../components/seriesColours'
  import ValueCounts from '../../components/ValueCounts.svelte'
  import { keptValues, rankingQuery, withKeptValues, type FieldName } from '../../language/logql'
  import { query as ask } from '../../api/query.svelte'
  import { firstSelector } from '../../language/syntax'
  import { loadPart } from '../../state/parts'
  import { go, route } from '../../state/route.svelte'

  interface Props {
    query: string
    columns: string[]
    keep: (field: FieldName, value: string, keep: boolean) => void
    run: (query: string) => void
    toggleColumn: (name: string) => void
  }
  let { query, columns, keep, run, toggleColumn }: Props = $props()

  /** Labels that say most about a line; they are open at first. */
  const FIRST = ['service_name', 'detected_level', 'level', 'severity']

  /** Numbers that name something. */
  const NOT_MEASURED = /(^|_)(id|pid|port|status|code|status_?code|line|time|ts|timestamp|number|flags)$/i

  const COLOURS = new Map([
    ['service_name', seriesColours],
    ['detected_level', (values: string[]) => values.map((value) => `var(--bar-${levelOf(value)})`)],
  ])

  /** The fields that are not open or closed as they are at first. */
  const toggled = $derived(route.all('field'))
  /** Numbers of values that open fields list, and whether those are all. */
  const counted = $state<Record<string, { listed: number; isAll: boolean }>>({})

  const parsed = new ParsedQuery(() => query, 'logql')
  const labels = ask(async (signal) => {
    const { range } = route
    return fetchDetectedLabels(firstSelector(await parseQuery(query, 'logql')), range, signal)
  })
  const fields = ask((signal) => fetchFields(query, route.range, signal))

  const isKept = (field: Field) => keptValues(parsed.last, field).length > 0

  const isMeasured = ({ name, type }: Field) =>
    ['int', 'float', 'duration', 'bytes'].includes(type) && !NOT_MEASURED.test(name)

  const all = $derived(logFields(labels.data ?? [], fields.data ?? []))
  const groups = $derived.by(() => {
    const isLabel = (field: Field) => field.origin === 'label' || field.name === 'detected_level'
    // A field stays in its place when one of its values is chosen.
    const rank = (field: Field) =>
      (FIRST.indexOf(field.name) + 1 || 99) + (field.distinct > 1 || isKept(field) ? 0 : 100)
    const sorted = all.toSorted((a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name))
    return [
      { title: 'Labels', fields: sorted.filter(isLabel) },
      { title: 'Metadata', fields: sorted.filter((field) => field.origin === 'metadata' && !isLabel(field)) },
      { title: 'Parsed fields', fields: sorted.filter((field) => field.origin === 'line' && !isLabel(field)) },
    ]
  })

  async function counts(
    field: Field,
    search: { wanted: string; limit: number },
    signal: AbortSignal,
  ): Promise<ValueCount[]> {
    const { range } = route
    const others = withKeptValues(await parseQuery(query, 'logql'), field, [])
    const found = await searchLogValues(others, field, { ...search, range }, signal)
    const listed = found.filter(({ value }) => value).length
    if (!search.wanted) counted[field.origin + field.name] = { listed, isAll: found.length < search.limit }
    return found
  }

  function choose(field: Field, value: string, isWanted: boolean): void {
    parsed.use((syntax) => {
      const kept = keptValues(syntax, field)
      const others = kept.filter((one) => one !== value)
      if (isWanted && kept.includes(value)) run(withKeptValues(syntax, field, others))
      else keep(field, value, isWanted)
    })
  }

  const isOpen = (field: Field) =>
    toggled.includes(field.name) !== (FIRST.slice(0, 2).includes(field.name) && field.distinct > 0)
  /** Only labels are counted exactly. Other fields are counted in a sample of lines, until their values are listed. */
  function countText(field: Field): string {
    if (field.origin === 'label' && !isKept(field)) return String(field.distinct)
    const { listed = 0, isAll = false } = (isOpen(field) ? counted[field.origin + field.name] : undefined) ?? {}
    return listed > 0 && isAll ? String(listed) : `${Math.max(listed, field.distinct)}+`
  }
  const toggle = ({ name }: Field) =>
    go(
      { field: toggled.includes(name) ? toggled.filter((one) => one !== name) : [...toggled, name] },
      { replace: true },
    )
</script>

<FieldList
  groups={all.length === 0 && labels.isAwaited ? undefined : groups}
  describe={(field) => ({
    key: field.origin + field.name,
    name: field.name,
    title: field.name === 'detected_level' ? 'level' : field.name,
    count: countText(field),
    isOpen: isOpen(field),
  })}
  {toggle}
>
  {#snippet action(field)}
    <button
      class="button quiet small icon"
      aria-pressed={columns.includes(field.name)}
      title="Show as a column"
      aria-label="Show {field.name} as a column"
      onclick={() => toggleColumn(field.name)}
    >
      <Icon name="columns" size={14} />
    </button>
  {/snippet}
  {#snippet values(field)}
    {#if isMeasured(field)}
      {#await loadPart(() => import('./Percentiles.svelte')) then part}
        {#if part}<part.default
            {query}
            {field}
            others={all.filter((other) => !isMeasured(other))}
            rank={(by) => parsed.use((syntax) => run(rankingQuery(syntax, field, by)))}
          />{/if}
      {/await}
    {/if}
    <ValueCounts
      name={field.name}
      load={(search, signal) => counts(field, search, signal)}
      kept={keptValues(parsed.last, field)}
      colours={COLOURS.get(field.name)}
      keep={({ value }, isWanted) => choose(field, value, isWanted)}
    />
  {/snippet}
</FieldList>
