<!-- The variables of a dashboard, a row or a tab that the reader can change. -->
<script lang="ts">
  import { go } from '../../state/route.svelte'
  import type { Dashboard, Variable } from './model'
  import VariablePicker from './VariablePicker.svelte'
  import { signalOf, type Values } from './variables'

  interface Props {
    dashboard: Dashboard
    variables: Variable[]
    values: Values
    paramOf: (name: string) => string
  }
  let { dashboard, variables, values, paramOf }: Props = $props()
</script>

{#each variables as variable, at (at)}
  {#if variable.hide !== 2 && variable.type !== 'constant' && variable.type !== 'datasource'}
    <VariablePicker
      state={values.get(variable.name)}
      signal={signalOf(dashboard, variable.datasource)}
      {variable}
      choose={(chosen) => go({ [paramOf(variable.name)]: chosen })}
    />
  {/if}
{/each}
