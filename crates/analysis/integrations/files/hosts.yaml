title: Hosts
description: Linux hosts, as Trefoil's agent or node exporter reports them.
recognised_by: [node_memory_MemAvailable_bytes]

dashboard:
  variables:
    - {label: instance, title: Host}
  panels:
    - title: All hosts
      description: The values at the end of the range. Click a column to sort by it, or a host to see only that host.
      type: table
      width: 24
      unit: percentunit
      queries:
        - legend: CPU
          alert: HostCpuSaturated
          expr: |
            1 - sum by (instance) (rate(node_cpu_seconds_total{mode=~"idle|iowait", instance=~"$instance"}[$__rate_interval]))
              / sum by (instance) (rate(node_cpu_seconds_total{instance=~"$instance"}[$__rate_interval]))
        - legend: Memory
          alert: HostMemoryAlmostFull
          expr: |
            max by (instance) (1 - node_memory_MemAvailable_bytes{instance=~"$instance"} / node_memory_MemTotal_bytes)
        - legend: Fullest disk
          alert: HostDiskAlmostFull
          expr: |
            max by (instance) (
              (node_filesystem_size_bytes{instance=~"$instance"} - node_filesystem_free_bytes)
                / (node_filesystem_size_bytes - node_filesystem_free_bytes + node_filesystem_avail_bytes > 0)
                unless node_filesystem_readonly == 1
            )
        - legend: Cores
          unit: none
          expr: |
            count by (instance) (group by (instance, cpu) (node_cpu_seconds_total{mode="idle", instance=~"$instance"}))
        - legend: RAM
          unit: bytes
          expr: |
            max by (instance) (node_memory_MemTotal_bytes{instance=~"$instance"})
      when_empty: No host has reported in the last five minutes of this range.
    - title: CPU in use
      description: The ten busiest hosts, as a share of all their cores. Near 100%, see whether tasks wait for the CPU.
      unit: percentunit
      worst: max
      alert: HostCpuSaturated
      queries:
        # Without the divisor, a host whose samples cover only a part of the interval would seem busy.
        - expr: |
            topk(10, 1 -
              sum by (instance) (rate(node_cpu_seconds_total{mode=~"idle|iowait", instance=~"$instance"}[$__rate_interval]))
                / sum by (instance) (rate(node_cpu_seconds_total{instance=~"$instance"}[$__rate_interval]))
            )
          legend: '{{instance}}'
      when_empty: This needs the collector cpu of the agent or of node exporter, and two samples.
    - title: Memory in use
      description: The ten fullest hosts. Caches that the kernel can free do not count, so near 100% it swaps or kills a process.
      unit: percentunit
      worst: max
      alert: HostMemoryAlmostFull
      queries:
        - expr: topk(10, max by (instance) (1 - node_memory_MemAvailable_bytes{instance=~"$instance"} / node_memory_MemTotal_bytes))
          legend: '{{instance}}'
      when_empty: This needs the collector meminfo of the agent or of node exporter.
    - title: Disk space in use
      description: The ten fullest writable file systems, as df shows them. At 100%, only root can still write.
      unit: percentunit
      worst: max
      alert: HostDiskAlmostFull
      queries:
        - expr: |
            topk(10, max by (instance, mountpoint) (
              (node_filesystem_size_bytes{instance=~"$instance"} - node_filesystem_free_bytes)
                / (node_filesystem_size_bytes - node_filesystem_free_bytes + node_filesystem_avail_bytes > 0)
                unless node_filesystem_readonly == 1
            ))
          legend: '{{instance}} {{mountpoint}}'
      when_empty: This needs the collector filesystem of the agent or of node exporter.
    - title: Time spent waiting for a resource
      description: The share of time in which at least one task waited. The highest line names the resource that slows the host.
      unit: percentunit
      worst: max
      queries:
        - expr: topk(3, max by (instance) (rate(node_pressure_cpu_waiting_seconds_total{instance=~"$instance"}[$__rate_interval])))
          legend: '{{instance}} CPU'
        - expr: topk(3, max by (instance) (rate(node_pressure_memory_waiting_seconds_total{instance=~"$instance"}[$__rate_interval])))
          legend: '{{instance}} memory'
        - expr: topk(3, max by (instance) (rate(node_pressure_io_waiting_seconds_total{instance=~"$instance"}[$__rate_interval])))
          legend: '{{instance}} disk'
      when_empty: This needs the collector pressure, and a kernel with /proc/pressure. Some distributions need the boot option psi=1.
    - title: Disk latency
      description: The average time of a read or write on the ten slowest disks, including the time in the queue.
      unit: s
      worst: max
      queries:
        - expr: |
            topk(10, max by (instance, device) (
              (rate(node_disk_read_time_seconds_total{instance=~"$instance"}[$__rate_interval]) + rate(node_disk_write_time_seconds_total[$__rate_interval]))
                / (rate(node_disk_reads_completed_total[$__rate_interval]) + rate(node_disk_writes_completed_total[$__rate_interval]) > 0)
            ))
          legend: '{{instance}} {{device}}'
      when_empty: This needs the collector diskstats of the agent or of node exporter, and a disk that is in use.
    - title: Disk traffic
      description: The busiest disk of each host. A flat top, together with a rising latency, is the limit of the disk.
      unit: Bps
      worst: max
      queries:
        - expr: topk(5, max by (instance) (rate(node_disk_read_bytes_total{instance=~"$instance"}[$__rate_interval])))
          legend: '{{instance}} read'
        - expr: topk(5, max by (instance) (rate(node_disk_written_bytes_total{instance=~"$instance"}[$__rate_interval])))
          legend: '{{instance}} written'
      when_empty: This needs the collector diskstats of the agent or of node exporter.
    - title: Network traffic
      description: The busiest interface of each host, other than the loopback. A flat top is the limit of the link.
      unit: bps
      worst: max
      queries:
        - expr: topk(5, 8 * max by (instance) (rate(node_network_receive_bytes_total{device!="lo", instance=~"$instance"}[$__rate_interval])))
          legend: '{{instance}} received'
        - expr: topk(5, 8 * max by (instance) (rate(node_network_transmit_bytes_total{device!="lo", instance=~"$instance"}[$__rate_interval])))
          legend: '{{instance}} sent'
      when_empty: This needs the collector netdev of the agent or of node exporter.
    - title: TCP problems per second
      description: Retransmissions mean that the network loses packets. Dropped connections mean that a server accepts them too slowly.
      worst: max
      queries:
        - expr: topk(5, max by (instance) (rate(node_netstat_Tcp_RetransSegs{instance=~"$instance"}[$__rate_interval])))
          legend: '{{instance}} retransmissions'
        - expr: topk(5, max by (instance) (rate(node_netstat_TcpExt_ListenDrops{instance=~"$instance"}[$__rate_interval])))
          legend: '{{instance}} dropped connections'
      when_empty: This needs the collector netstat of the agent or of node exporter.
    - title: Time since boot
      description: The hosts that started most recently.
      type: bargauge
      unit: s
      queries:
        - expr: bottomk(6, time() - max by (instance) (node_boot_time_seconds{instance=~"$instance"}))
          legend: '{{instance}}'
      when_empty: This needs the collector stat of the agent or of node exporter.

alerts:
  - name: HostDiskAlmostFull
    title: A disk is almost full
    expr: |
      (node_filesystem_size_bytes - node_filesystem_free_bytes)
        / (node_filesystem_size_bytes - node_filesystem_free_bytes + node_filesystem_avail_bytes) > $threshold
        unless node_filesystem_readonly == 1
    threshold: {title: Usage above, default: 0.9, unit: percentunit}
    for: 1m
    covered_by: ['node_filesystem_avail_bytes']
    severity: warning
    summary: '{{ $labels.mountpoint }} on {{ $labels.instance }} is {{ $value | humanizePercentage }} full.'
    description: &disk Writes fail when it is full. Find what grows with du -x, and remove it or enlarge the disk.
  - name: HostInodesAlmostUsed
    title: A disk has almost no inodes left
    expr: 1 - node_filesystem_files_free / (node_filesystem_files > 0) > $threshold unless node_filesystem_readonly == 1
    threshold: {title: Usage above, default: 0.9, unit: percentunit}
    for: 5m
    severity: warning
    summary: '{{ $labels.mountpoint }} on {{ $labels.instance }} has used {{ $value | humanizePercentage }} of its inodes.'
    description: &inodes Without inodes no file can be created, even if space is free. Find the many small files with du -x --inodes.
  - name: HostMemoryAlmostFull
    title: A host has almost no memory left
    expr: 1 - node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes > $threshold
    threshold: {title: Usage above, default: 0.95, unit: percentunit}
    for: 5m
    covered_by: ['node_memory_MemFree_bytes']
    severity: warning
    summary: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory.'
    description: &memory The kernel will swap or kill a process. Find the largest processes with ps aux --sort=-rss.
  - name: HostCpuSaturated
    title: A host's CPU stays full
    expr: |
      1 - sum without (cpu, mode) (rate(node_cpu_seconds_total{mode=~"idle|iowait"}[5m]))
        / sum without (cpu, mode) (rate(node_cpu_seconds_total[5m])) > $threshold
    threshold: {title: Usage above, default: 0.95, unit: percentunit}
    for: 15m
    severity: warning
    summary: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its CPU.'
    description: &cpu Everything on this host waits for the CPU. Find the busiest processes with top.
  - name: HostStoppedReporting
    title: A host has stopped reporting
    # An agent pushes its samples, so a dead host has no up == 0. Other labels are ignored, because they change when an exporter is replaced.
    expr: |
      group by (instance) (last_over_time(node_memory_MemAvailable_bytes[1h]))
        unless group by (instance) (last_over_time(node_memory_MemAvailable_bytes[3m]))
    for: 2m
    severity: warning
    summary: '{{ $labels.instance }} has sent no metrics for five minutes.'
    description: &silent The host, its network or its agent is down. This alert ends an hour after the last sample, even if the host stays away.

meanings:
  measures:
    - {kind: saturation, title: CPU, subject: host, metric: 'node_cpu_seconds_total{mode="idle"}', reading: rate, is_idle: true}
    - {kind: saturation, title: memory, subject: host, metric: node_memory_MemAvailable_bytes, free_of: node_memory_MemTotal_bytes}
    - kind: saturation
      title: disk
      subject: host
      metric: node_filesystem_avail_bytes{fstype!~"tmpfs|ramfs|overlay|squashfs|iso9660"}
      free_of: node_filesystem_size_bytes{fstype!~"tmpfs|ramfs|overlay|squashfs|iso9660"}
      details: [mountpoint]
    - kind: saturation
      title: inodes of
      subject: host
      metric: node_filesystem_files_free{fstype!~"tmpfs|ramfs|overlay|squashfs|iso9660"}
      free_of: node_filesystem_files{fstype!~"tmpfs|ramfs|overlay|squashfs|iso9660"}
      details: [mountpoint]
    - {kind: saturation, title: connection tracking table, subject: host, metric: node_nf_conntrack_entries, share_of: node_nf_conntrack_entries_limit}
    - {kind: oom_kills, title: OOM kills, subject: host, metric: node_vmstat_oom_kill}

tests:
  - name: a full disk, but not one that is read-only or has room
    interval: 1m
    input_series:
      - {series: 'node_filesystem_size_bytes{instance="a", mountpoint="/"}', values: 105x5}
      - {series: 'node_filesystem_free_bytes{instance="a", mountpoint="/"}', values: 50 50 10x3}
      - {series: 'node_filesystem_avail_bytes{instance="a", mountpoint="/"}', values: 45 45 5x3}
      - {series: 'node_filesystem_size_bytes{instance="a", mountpoint="/snap"}', values: 100x5}
      - {series: 'node_filesystem_free_bytes{instance="a", mountpoint="/snap"}', values: '0x5'}
      - {series: 'node_filesystem_avail_bytes{instance="a", mountpoint="/snap"}', values: '0x5'}
      - {series: 'node_filesystem_readonly{instance="a", mountpoint="/snap"}', values: 1x5}
    alert_rule_test:
      - {eval_time: 2m, alertname: HostDiskAlmostFull}
      - eval_time: 3m
        alertname: HostDiskAlmostFull
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, mountpoint: /}
            exp_annotations: {summary: / on a is 95% full., description: *disk}
  - name: used inodes, but not on a file system that has none
    interval: 1m
    input_series:
      - {series: 'node_filesystem_files{instance="a", mountpoint="/"}', values: 100x6}
      - {series: 'node_filesystem_files_free{instance="a", mountpoint="/"}', values: 4x6}
      - {series: 'node_filesystem_files{instance="a", mountpoint="/boot/efi"}', values: '0x6'}
      - {series: 'node_filesystem_files_free{instance="a", mountpoint="/boot/efi"}', values: '0x6'}
    alert_rule_test:
      - eval_time: 6m
        alertname: HostInodesAlmostUsed
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, mountpoint: /}
            exp_annotations: {summary: / on a has used 96% of its inodes., description: *inodes}
  - name: full memory, but not a short peak
    interval: 1m
    input_series:
      - {series: 'node_memory_MemTotal_bytes{instance="a"}', values: 100x6}
      - {series: 'node_memory_MemAvailable_bytes{instance="a"}', values: 2x6}
      - {series: 'node_memory_MemTotal_bytes{instance="b"}', values: 100x6}
      - {series: 'node_memory_MemAvailable_bytes{instance="b"}', values: 40x3 2x2}
    alert_rule_test:
      - eval_time: 6m
        alertname: HostMemoryAlmostFull
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: a uses 98% of its memory., description: *memory}
  - name: a full CPU, but not one that waits for a disk
    interval: 1m
    input_series:
      - {series: 'node_cpu_seconds_total{instance="a", cpu="0", mode="idle"}', values: 100+1x25}
      - {series: 'node_cpu_seconds_total{instance="a", cpu="0", mode="user"}', values: 500+49x25}
      - {series: 'node_cpu_seconds_total{instance="b", cpu="0", mode="user"}', values: 100+10x25}
      - {series: 'node_cpu_seconds_total{instance="b", cpu="0", mode="idle"}', values: 100x25}
      - {series: 'node_cpu_seconds_total{instance="b", cpu="0", mode="iowait"}', values: 100+50x25}
    alert_rule_test:
      - eval_time: 25m
        alertname: HostCpuSaturated
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: a uses 98% of its CPU., description: *cpu}
  - name: a silent host, but not one whose exporter was replaced
    interval: 1m
    input_series:
      - {series: 'node_memory_MemAvailable_bytes{instance="a"}', values: 1x2}
      - {series: 'node_memory_MemAvailable_bytes{instance="b", pod="old"}', values: 1x2}
      - {series: 'node_memory_MemAvailable_bytes{instance="b", pod="new"}', values: _x3 1x10}
    alert_rule_test:
      - {eval_time: 5m, alertname: HostStoppedReporting}
      - eval_time: 9m
        alertname: HostStoppedReporting
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: a has sent no metrics for five minutes., description: *silent}
