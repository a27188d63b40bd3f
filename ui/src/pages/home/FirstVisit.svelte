<!-- Says how to send the first data. The page changes by itself when something arrives. -->
<script lang="ts">
  import { session } from '../../api/session.svelte'
  import Icon from '../../components/Icon.svelte'
  import { copyText } from '../../state/notice.svelte'
  import { route, serverPath } from '../../state/route.svelte'
  import { server } from '../../api/info.svelte'

  const ASKED_EVERY_MS = 2000

  const url = location.origin + serverPath.replace(/\/$/, '')
  const ways = [
    {
      title: 'A log file, or one line to try',
      text: 'Any Loki client can push to this URL.',
      command: `curl -H 'Content-Type: application/json' ${url}/loki/api/v1/push \\\n  -d '{"streams":[{"stream":{"service_name":"hello"},"values":[["'$(date +%s%N)'","my first line"]]}]}'`,
    },
    {
      title: 'OpenTelemetry: logs, metrics and traces',
      text: 'Set these variables for an application with an OpenTelemetry SDK, or for the Collector.',
      command: `export OTEL_EXPORTER_OTLP_ENDPOINT=${url}/otlp\nexport OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf`,
    },
    {
      title: 'Prometheus',
      text: 'Add this to prometheus.yml.',
      command: `remote_write:\n  - url: ${url}/api/v1/write`,
    },
  ]

  async function check(): Promise<void> {
    await server.load()
    // The range ends when the page was opened, which is before the first data.
    if (!server.isEmpty) route.refresh()
  }

  $effect(() => {
    const timer = setInterval(() => void check(), ASKED_EVERY_MS)
    return () => clearInterval(timer)
  })
</script>

<div class="first">
  <h2>No data yet</h2>
  {#if session.can('push')}
    <p class="dim">Send data in one of these three ways. This page updates as soon as the first data is ingested.</p>
    {#if session.isEnabled}<p class="dim">
        Each client also needs a token from <code>trefoil token create</code>, as
        <code>Authorization: Bearer TOKEN</code>.
      </p>{/if}
  {:else}<p class="dim">
      This tenant has no data that your role can read. The user menu shows your role and its selectors.
    </p>{/if}
  {#each session.can('push') ? ways : [] as { title, text, command } (title)}
    <section class="card">
      <h3>{title}</h3>
      <p class="dim">{text}</p>
      <div class="command">
        <pre>{command}</pre>
        <button class="button small" onclick={() => copyText(command, 'Copied.')} aria-label="Copy: {title}">
          <Icon name="copy" size={14} />Copy
        </button>
      </div>
    </section>
  {/each}
</div>

<style>
  .first {
    display: grid;
    gap: 12px;
    width: min(760px, 94%);
    margin: 6vh auto;
  }
  h2 {
    font-size: 20px;
    line-height: 28px;
  }
  section {
    padding: 12px 16px;
  }
  .command {
    position: relative;
    margin-top: 8px;
  }
  .command .button {
    position: absolute;
    top: 6px;
    right: 6px;
  }
  pre {
    padding: 8px 70px 8px 12px;
    border-radius: var(--round);
    background: var(--sunk);
    font: var(--mono);
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
</style>
