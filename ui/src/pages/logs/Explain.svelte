<!-- How the server answers the query: who does each stage, and how much is read. -->
<script lang="ts">
  import { explainLogQuery } from '../../api/loki'
  import Dialog from '../../components/Dialog.svelte'
  import ErrorBox from '../../components/ErrorBox.svelte'
  import QueryNotes from '../../components/QueryNotes.svelte'
  import { withFixedWindow } from '../../language/windows'
  import { query as ask } from '../../api/query.svelte'
  import { route } from '../../state/route.svelte'
  import { bytesText, fullCount } from '../../state/units'

  let { query, close }: { query: string; close: () => void } = $props()

  const explanation = ask((signal) => explainLogQuery(withFixedWindow(query), route.range, signal))

  /** Numbers of the estimate with their names as words. */
  function numbers(estimate: Record<string, unknown>, prefix = ''): [string, string][] {
    return Object.entries(estimate).flatMap(([name, value]): [string, string][] => {
      const words = `${prefix}${name.replace(/([A-Z])/g, ' $1').toLowerCase()}`
      if (typeof value === 'number')
        return value === 0 ? [] : [[words, /bytes/i.test(name) ? bytesText(value) : fullCount(value)]]
      return value !== null && typeof value === 'object' ? numbers(value as Record<string, unknown>, `${words}: `) : []
    })
  }
</script>

<Dialog label="Explanation of the query" {close} wide>
  <div class="explain">
    <h2>Query plan</h2>
    {#if explanation.error}<ErrorBox error={explanation.error} />{/if}
    {#if explanation.data?.root.length}<pre>{explanation.data.root.join('\n')}</pre>{/if}
    {#each explanation.data?.leaves ?? [] as leaf, at (at)}
      {#if (explanation.data?.leaves.length ?? 0) > 1}<h3 class="mono">{at + 1}. {leaf.text}</h3>{/if}
      <table class="data">
        <thead><tr><th>Stage</th><th>Executed by</th><th>Method</th></tr></thead>
        <tbody>
          <tr><td class="mono">{leaf.selector}</td><td>index</td><td class="dim">streams by their labels</td></tr>
          {#each leaf.stages as stage, index (index)}
            <tr><td class="mono">{stage.text}</td><td>{stage.doneBy}</td><td class="dim">{stage.why}</td></tr>
          {/each}
        </tbody>
      </table>
      <p>Reads {leaf.reads}.</p>
      <dl>
        {#each numbers(leaf.estimate) as [name, value] (name)}<div>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>{/each}
      </dl>
    {/each}
    <QueryNotes withScope />
  </div>
</Dialog>

<style>
  .explain {
    display: grid;
    gap: 12px;
    padding: 16px 20px;
  }
  pre {
    font: var(--mono);
  }
  dl {
    columns: 3 200px;
  }
  dl div {
    display: flex;
    justify-content: space-between;
    gap: 12px;
  }
  dt {
    color: var(--dim);
  }
  dd {
    font-variant-numeric: tabular-nums;
  }
</style>
