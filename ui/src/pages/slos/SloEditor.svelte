<!-- Changes or deletes an SLO. Its name stays, and with it the recorded error budget. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import FormDialog from '../../components/FormDialog.svelte'
  import Restriction from '../../components/Restriction.svelte'
  import { notice } from '../../state/notice.svelte'
  import { go } from '../../state/route.svelte'
  import { changeSlo, definitionOf } from './definition'
  import type { Slo } from './slo'

  let props: { slo: Slo; close: (saved: boolean) => void } = $props()

  const { slo, close } = untrack(() => ({ ...props }))
  const first = definitionOf(slo)
  const kept = [...Object.keys(first.labels), ...Object.keys(first.annotations)]
  let values = $state(first)

  async function save(): Promise<void> {
    const { latency, ...others } = $state.snapshot(values)
    await changeSlo(slo, { ...others, ...(latency && { latency }) })
    notice.show('Saved. The error budget follows within a minute.')
    close(true)
  }

  async function remove(): Promise<void> {
    if (!confirm(`Delete the SLO of ${slo.name}?`)) return
    await changeSlo(slo, undefined)
    close(true)
    go({ name: null })
  }
</script>

<FormDialog title="Edit SLO {slo.name}" {save} {remove} cancel={() => close(false)}>
  <label>Service <input class="input" bind:value={values.service} required /></label>
  <Restriction selectors={slo.group.owner?.selectors} hidden={slo.group.owner?.hidden} />
  <div class="abreast">
    <label>
      Target in percent
      <input class="input" type="number" min="50" max="99.9999" step="any" bind:value={values.target} required />
    </label>
    <label>Window <input class="input" placeholder="30d" bind:value={values.window} required /></label>
  </div>
  {#if first.requests === undefined}
    <label>
      Latency: slower requests are bad, instead of failed ones
      <input class="input" placeholder="such as 500ms" bind:value={values.latency} required={slo.isInterpolated} />
    </label>
  {:else}
    <label>Counter of all requests <input class="input mono" bind:value={values.requests} required /></label>
    <label>Counter of bad requests <input class="input mono" bind:value={values.errors} required /></label>
  {/if}
  {#if kept.length > 0}
    <p class="dim">The form cannot show the labels and annotations {kept.join(', ')}, and keeps them unchanged.</p>
  {/if}
</FormDialog>
