<!-- Asks for the tenant where the server needs one. -->
<script lang="ts">
  import { go } from '../state/route.svelte'

  let tenant = $state('')
</script>

<form
  onsubmit={(event) => {
    event.preventDefault()
    if (tenant.trim()) go({ tenant: tenant.trim() })
  }}
>
  <h2>Which tenant?</h2>
  <p class="dim">
    This server keeps the data of several tenants apart. Every request names one, in the header X-Scope-OrgID.
  </p>
  <div class="row">
    <input class="input" bind:value={tenant} aria-label="Tenant" autocomplete="off" />
    <button class="button primary">Open</button>
  </div>
</form>

<style>
  form {
    display: grid;
    gap: 12px;
    width: min(420px, 90%);
    margin: 15vh auto;
  }
  input {
    flex: 1;
  }
</style>
