<!-- The page of the service that the address names. -->
<script lang="ts">
  import { server } from '../../api/info.svelte'
  import ErrorBox from '../../components/ErrorBox.svelte'
  import { href, route } from '../../state/route.svelte'
  import ServiceView from './ServiceView.svelte'

  const service = $derived(route.get('name'))
</script>

{#if server.error}
  <ErrorBox error={server.error} retry={() => void server.load()} />
{:else if !service}
  <p>This URL does not name a service. <a href={href('home')}>Choose a service on Home.</a></p>
{:else if server.start}
  <!-- The key keeps the answers about one service from showing under the name of the next. -->
  {#key service}<ServiceView {service} />{/key}
{/if}

<style>
  p {
    padding: 12px;
  }
  a {
    text-decoration: underline;
  }
</style>
