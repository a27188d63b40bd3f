<!-- Silences some alerts for a while, or by choice their whole rule. -->
<script lang="ts">
  import { createSilence } from '../../api/alerts'
  import { asApiError } from '../../api/client'
  import type { Labels } from '../../api/series'
  import { session } from '../../api/session.svelte'
  import Icon from '../../components/Icon.svelte'
  import Menu from '../../components/Menu.svelte'
  import { notice } from '../../state/notice.svelte'
  import { HOUR_MS, LENGTHS } from './lengths'
  import { matchersText } from './rule'
  import { equalMatchers, matchersFor } from './silence'

  interface Props {
    label: string
    /** The labels of each alert. */
    alerts: Labels[]
    /** The labels of all present and later alerts of their rule, if that may be chosen. */
    rule?: Labels
    done: () => void
  }
  let { label, alerts, rule, done }: Props = $props()

  let comment = $state('')
  let isWholeRule = $state(false)
  const matchers = $derived(isWholeRule && rule ? equalMatchers(rule) : matchersFor(alerts, rule))

  async function silence(hours: number): Promise<void> {
    if (!matchers) return
    const now = Date.now()
    try {
      await createSilence({
        matchers,
        startsAt: new Date(now).toISOString(),
        endsAt: new Date(now + hours * HOUR_MS).toISOString(),
        createdBy: session.author,
        comment: comment || 'Silenced in the UI',
      })
      notice.show('Silenced.')
      isWholeRule = false
      done()
    } catch (error) {
      notice.show(asApiError(error).message)
    }
  }
</script>

<Menu {label} align="right" small>
  {#snippet button()}Silence<Icon name="down" size={12} />{/snippet}
  {#snippet children(close)}
    <div class="scope">
      {#if matchers}
        <ul class="mono" aria-label="Matchers">
          {#each matchers as matcher (matcher.name)}<li>{matchersText([matcher])}</li>{/each}
        </ul>
      {:else}<p class="dim">
          These alerts are too many to list. Filter them by a label, or choose the whole rule.
        </p>{/if}
      {#if rule}
        <label class="row"><input type="checkbox" bind:checked={isWholeRule} /> Whole rule, also later alerts</label>
      {/if}
    </div>
    <input class="input" placeholder="Reason" aria-label="Reason" bind:value={comment} />
    {#each Object.entries(LENGTHS) as [title, hours] (title)}
      <button
        class="button quiet choice"
        disabled={!matchers}
        onclick={() => {
          close()
          void silence(hours)
        }}
      >
        for {title}
      </button>
    {/each}
  {/snippet}
</Menu>

<style>
  .scope {
    display: grid;
    gap: 6px;
    width: min(280px, 60vw);
    margin-bottom: 6px;
    overflow-wrap: anywhere;
  }
  ul {
    list-style: none;
  }
  .input {
    width: 100%;
  }
  .choice {
    display: flex;
    width: 100%;
  }
</style>
