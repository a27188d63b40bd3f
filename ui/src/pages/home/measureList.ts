// Measures of hosts, containers and programs, and the metrics of which they are made.

export interface Measure {
  title: string
  /** Metrics of which it is made. */
  needs: string[]
  query: string
  /** Whether it is a part of something that can be full. */
  isShare?: boolean
}

const REAL_DISKS = 'fstype!~"tmpfs|ramfs|overlay|squashfs|iso9660"'

const KNOWN: Measure[] = [
  {
    title: 'CPU',
    needs: ['node_cpu_seconds_total'],
    query: `1 - avg without (cpu, mode) (rate(node_cpu_seconds_total{mode="idle"}[$__rate_interval]))`,
    isShare: true,
  },
  {
    title: 'CPU',
    needs: ['system_cpu_time_seconds_total'],
    query: `1 - avg without (cpu, state) (rate(system_cpu_time_seconds_total{state="idle"}[$__rate_interval]))`,
    isShare: true,
  },
  {
    title: 'memory',
    needs: ['node_memory_MemAvailable_bytes', 'node_memory_MemTotal_bytes'],
    query: `1 - node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes`,
    isShare: true,
  },
  {
    title: 'disk',
    needs: ['node_filesystem_avail_bytes', 'node_filesystem_size_bytes'],
    query: `1 - node_filesystem_avail_bytes{${REAL_DISKS}} / node_filesystem_size_bytes{${REAL_DISKS}}`,
    isShare: true,
  },
  {
    title: 'CPU of pods',
    needs: ['container_cpu_usage_seconds_total'],
    query: `sum by (namespace, pod) (rate(container_cpu_usage_seconds_total{pod!=""}[$__rate_interval]))`,
  },
  {
    title: 'memory of pods',
    needs: ['container_memory_working_set_bytes'],
    query: `sum by (namespace, pod) (container_memory_working_set_bytes{container!="", pod!=""})`,
  },
]

/** Gauges that say by their name how busy, full or late something is. */
const TELLING =
  /cpu|mem(ory)?_|disk|load|utili[sz]ation|usage|saturation|busy|percent|ratio|queue|backlog|pending|lag|temperature/i
const NOT_TELLING =
  /_(total|sum|count|bucket|created|info|max|min|limit|limits|size|capacity|threshold|timestamp(_seconds)?)$|^(node|container|kube|machine|go|process|traces|trefoil|prometheus|scrape|ALERTS)_|^slo:/

/** The measures that a tenant with these metrics has: well-known ones, and those that are guessed from their names. */
export function measuresOf(names: Set<string>): { known: Measure[]; guessed: Measure[] } {
  const known = KNOWN.filter((measure) => measure.needs.every((name) => names.has(name)))
  const guessed = [...names].filter((name) => TELLING.test(name) && !NOT_TELLING.test(name))
  return { known, guessed: guessed.map((name) => ({ title: name, needs: [name], query: name })) }
}
