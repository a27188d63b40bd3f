<!-- The retention of each signal, the space that it takes, and the data that the next run deletes, also for a value to store. -->
<script lang="ts">
  import { asApiError } from '../../api/client'
  import { query as ask } from '../../api/query.svelte'
  import { fetchRetention, storeRetention } from '../../api/retention'
  import ConfigText from '../../components/ConfigText.svelte'
  import EmptyState from '../../components/EmptyState.svelte'
  import { route } from '../../state/route.svelte'
  import { dateTimeText } from '../../state/time'
  import { bytesText, countText, fullCount, secondsText } from '../../state/units'

  let typed = $state('')
  let proposed = $state('')
  let failure = $state('')

  // The answer keeps its question, because it stays while the next one is awaited.
  const report = ask((signal) => {
    const value = proposed
    return fetchRetention(value, signal).then((answer) => ({ ...answer, value }))
  })
  const expired = $derived(
    report.data?.signals.flatMap(({ signal, expired }) => expired.map((one) => ({ ...one, signal }))) ?? [],
  )
  const timeText = (ms: number | null) => (ms === null ? '–' : dateTimeText(ms, route.zone))

  function preview(event: SubmitEvent): void {
    event.preventDefault()
    failure = ''
    if (proposed === typed.trim()) report.again()
    proposed = typed.trim()
  }

  /** A limit in the units of the key `retention`, so that the page repeats what was typed. */
  function limitText(bytes: number): string {
    const fits = ([, shift]: [string, number]) => bytes % 2 ** shift === 0
    const [unit, shift] = Object.entries({ TB: 40, GB: 30, MB: 20, KB: 10 }).find(fits) ?? ['B', 0]
    return `${bytes / 2 ** shift}${unit}`
  }

  async function store(value: string): Promise<void> {
    try {
      await storeRetention(value)
      typed = ''
      proposed = ''
    } catch (error) {
      failure = asApiError(error).message
    }
  }
</script>

<form class="row wrap" onsubmit={preview}>
  <label class="row">
    Try a retention
    <input class="input mono" placeholder={'30d, 200GB or {logs: 30d, traces: 7d}'} bind:value={typed} />
  </label>
  <button class="button">Preview</button>
  <span class="dim" role="status">{report.loading ? 'Reading the blocks…' : 'A preview changes nothing.'}</span>
</form>

{#if report.error}
  <p class="callout" data-tone="error" role="alert">{report.error.message}</p>
{:else if report.data}
  {const { value, signals, free_space_bytes, tenants_with_overrides, interval_seconds, notes } = $derived(report.data)}
  {const { total_bytes, is_total_default, is_set_by_file } = $derived(report.data)}
  {#if total_bytes > 0}
    <p>
      All data together may take <strong>{limitText(total_bytes)}</strong>. Beyond that, the oldest days are deleted,
      except for pinned data.
      {#if is_total_default}
        The first start has chosen this limit from the free disk space. To confirm or change it, preview and store
        <code>{`{total: ${limitText(total_bytes)}}`}</code>.
      {/if}
    </p>
  {/if}
  <section class="card">
    <h2 class="card-heading">{value ? 'Would be kept' : 'Kept'}</h2>
    <table class="data">
      <thead>
        <tr>
          <th>Signal</th><th>Retention</th><th>Oldest now</th>
          <th class="number">Stored now</th><th class="number">In a year</th>
        </tr>
      </thead>
      <tbody>
        {#each signals as one (one.signal)}
          <tr>
            <td>{one.signal}</td>
            <td>
              {one.retention}{one.selector_rules > 0
                ? `, with ${countText(one.selector_rules, 'rule')} by selector`
                : ''}
            </td>
            <td>{timeText(one.oldest_ms)}</td>
            <td class="number">{bytesText(one.stored_bytes)}</td>
            <td class="number">
              {one.bytes_in_a_year === null ? 'no estimate' : `about ${bytesText(one.bytes_in_a_year)}`}
            </td>
          </tr>
        {/each}
      </tbody>
    </table>
  </section>
  <p class="caption">
    The sizes count the flushed data of all tenants. An estimate needs at least five hours of ingestion.
    {#if tenants_with_overrides > 0}
      The runtime file has other settings for {countText(tenants_with_overrides, 'tenant')}.
    {/if}
  </p>
  {#each notes as note, at (at)}<p class="callout" data-tone="warn">{note}</p>{/each}

  <section class="card">
    <h2 class="card-heading">{value ? 'The first run would delete' : 'The next run deletes'}</h2>
    {#if expired.length > 0}
      <table class="data">
        <thead>
          <tr>
            <th>Tenant</th><th>Signal</th><th class="number">Entries</th><th class="number">Uncompressed</th>
            <th>Oldest</th><th>Newest</th>
          </tr>
        </thead>
        <tbody>
          {#each expired as one, at (at)}
            <tr>
              <td>{one.tenant}</td>
              <td>{one.signal}</td>
              <td class="number">{one.is_estimate ? 'about ' : ''}{fullCount(one.entries)}</td>
              <td class="number">{bytesText(one.bytes)}</td>
              <td>{timeText(one.oldest_ms)}</td>
              <td>{timeText(one.newest_ms)}</td>
            </tr>
          {/each}
        </tbody>
      </table>
    {:else}<EmptyState icon="check" text="No data is beyond its retention." />{/if}
  </section>
  <p class="caption">
    Retention runs every {secondsText(interval_seconds)}.
    {#if free_space_bytes > 0}
      It also deletes the oldest data whenever less than {bytesText(free_space_bytes)} of the disk is free.
    {/if}
  </p>

  {#if value && is_set_by_file}
    <p>The configuration file names a retention, so set this key there. The server follows it without a restart.</p>
    <ConfigText text="retention: {value}" />
  {:else if value}
    <p class="row wrap">
      <button class="button" disabled={report.loading} onclick={() => store(value)}>Store this retention</button>
      <span class="dim">Deleted data cannot be brought back.</span>
    </p>
    {#if failure}<p class="callout" data-tone="error" role="alert">{failure}</p>{/if}
  {/if}
{/if}

<style>
  input {
    width: min(320px, 55vw);
  }
</style>
