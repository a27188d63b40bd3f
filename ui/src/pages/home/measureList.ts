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

/** The measures that a tenant with these metrics has. */
export const measuresOf = (names: Set<string>): Measure[] =>
  KNOWN.filter((measure) => measure.needs.every((name) => names.has(name)))
