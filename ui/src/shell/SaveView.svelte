<!-- Keeps the present address under a name. The palette finds it. -->
<script lang="ts">
  import { asApiError } from '../api/client'
  import { writeDocument } from '../api/documents'
  import Menu from '../components/Menu.svelte'
  import { notice } from '../state/notice.svelte'
  import { documentName } from '../state/documentName'
  import { route } from '../state/route.svelte'

  let title = $state('')

  async function save(event: SubmitEvent, close: () => void): Promise<void> {
    event.preventDefault()
    const name = documentName(title)
    if (!name) return
    try {
      await writeDocument('view', name, { title: title.trim(), address: `${route.page}?${route.params}` })
      notice.show('View saved. Find it with the search (Ctrl K).')
      title = ''
      close()
    } catch (error) {
      notice.show(asApiError(error).message)
    }
  }
</script>

<Menu label="" align="right">
  {#snippet button()}Save view{/snippet}
  {#snippet children(close)}
    <form class="row" onsubmit={(event) => save(event, close)}>
      <input class="input" placeholder="Name of this view" aria-label="Name of this view" bind:value={title} />
      <button class="button primary">Save</button>
    </form>
  {/snippet}
</Menu>
