<!-- Silences alerts with certain labels for a while. -->
<script lang="ts">
  import { createSilence } from '../../api/alerts'
  import { asApiError } from '../../api/client'
  import type { Labels } from '../../api/series'
  import { session } from '../../api/session.svelte'
  import Icon from '../../components/Icon.svelte'
  import Menu from '../../components/Menu.svelte'
  import { notice } from '../../state/notice.svelte'
  import { HOUR_MS, LENGTHS } from './lengths'

  interface Props {
    label: string
    /** Labels that the alerts have. */
    labels: Labels
    done: () => void
  }
  let { label, labels, done }: Props = $props()

  let comment = $state('')

  async function silence(hours: number): Promise<void> {
    const matchers = Object.entries(labels).map(([name, value]) => ({ name, value, isRegex: false, isEqual: true }))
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
      done()
    } catch (error) {
      notice.show(asApiError(error).message)
    }
  }
</script>

<Menu {label} align="right" small>
  {#snippet button()}Silence<Icon name="down" size={12} />{/snippet}
  {#snippet children(close)}
    <input class="input" placeholder="Reason" aria-label="Reason" bind:value={comment} />
    {#each Object.entries(LENGTHS) as [title, hours] (title)}
      <button
        class="button quiet choice"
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
  .choice {
    display: flex;
    width: 100%;
  }
</style>
