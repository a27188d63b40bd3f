title: Hosts (OpenTelemetry)
description: >-
  Hosts, as the receiver hostmetrics of the OpenTelemetry Collector or of Trefoil's agent reports them; to tell hosts apart, add the
  processor resourcedetection.
recognised_by: ['system_memory_usage_bytes{state="used"}']

# The queries keep host_name and instance, because either can name a host.
dashboard:
  variables:
    - {label: host_name, title: Host}
    - {label: instance, title: Instance}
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
            1 - sum by (host_name, instance) (rate(system_cpu_time_seconds_total{state=~"idle|wait", host_name=~"$host_name", instance=~"$instance"}[$__rate_interval]))
              / sum by (host_name, instance) (rate(system_cpu_time_seconds_total[$__rate_interval]))
        - legend: Memory
          alert: HostMemoryAlmostFull
          expr: |
            sum by (host_name, instance) (system_memory_usage_bytes{state="used", host_name=~"$host_name", instance=~"$instance"})
              / sum by (host_name, instance) (system_memory_usage_bytes{state!~"slab.*"})
        - legend: Fullest disk
          alert: HostDiskAlmostFull
          expr: |
            max by (host_name, instance) (
              sum by (host_name, instance, mountpoint) (system_filesystem_usage_bytes{state="used", mode!="ro", host_name=~"$host_name", instance=~"$instance"})
                / (sum by (host_name, instance, mountpoint) (system_filesystem_usage_bytes{state=~"used|free"}) > 0)
            )
      when_empty: No host has reported in the last five minutes of this range.
    - title: CPU in use
      description: The ten busiest hosts, as a share of all their cores. Near 100%, see whether the load exceeds 1 per core.
      unit: percentunit
      worst: max
      alert: HostCpuSaturated
      queries:
        - expr: |
            topk(10, 1 -
              sum by (host_name, instance) (rate(system_cpu_time_seconds_total{state=~"idle|wait", host_name=~"$host_name", instance=~"$instance"}[$__rate_interval]))
                / sum by (host_name, instance) (rate(system_cpu_time_seconds_total[$__rate_interval]))
            )
          legend: '{{host_name}} {{instance}}'
      when_empty: This needs the scraper cpu of the receiver hostmetrics, and two samples.
    - title: Memory in use
      description: The ten fullest hosts. Caches and shared memory do not count. Near 100%, the kernel swaps or kills a process.
      unit: percentunit
      worst: max
      alert: HostMemoryAlmostFull
      queries:
        # The slab states are part of the others.
        - expr: |
            topk(10,
              sum by (host_name, instance) (system_memory_usage_bytes{state="used", host_name=~"$host_name", instance=~"$instance"})
                / sum by (host_name, instance) (system_memory_usage_bytes{state!~"slab.*"})
            )
          legend: '{{host_name}} {{instance}}'
      when_empty: This needs the scraper memory of the receiver hostmetrics.
    - title: Disk space in use
      description: The ten fullest writable file systems, as df shows them. At 100%, only root can still write.
      unit: percentunit
      worst: max
      alert: HostDiskAlmostFull
      queries:
        - expr: |
            topk(10,
              sum by (host_name, instance, mountpoint) (system_filesystem_usage_bytes{state="used", mode!="ro", host_name=~"$host_name", instance=~"$instance"})
                / (sum by (host_name, instance, mountpoint) (system_filesystem_usage_bytes{state=~"used|free"}) > 0)
            )
          legend: '{{host_name}} {{instance}} {{mountpoint}}'
      when_empty: This needs the scraper filesystem of the receiver hostmetrics.
    - title: Load per core
      description: Tasks that run or wait for the CPU or a disk, averaged over a minute. Above 1, tasks have to wait.
      worst: max
      queries:
        # Older Collectors have a series for each core instead of their count.
        - expr: |
            topk(10,
              max by (host_name, instance) (system_cpu_load_average_1m{host_name=~"$host_name", instance=~"$instance"}) / (
                max by (host_name, instance) (system_cpu_logical_count)
                  or count by (host_name, instance) (system_cpu_time_seconds_total{state="idle", cpu!=""})
              )
            )
          legend: '{{host_name}} {{instance}}'
      when_empty: This needs the scrapers load and cpu of the receiver hostmetrics.
    - title: Disk latency
      description: The average time of a read or write on the ten slowest disks, including the time in the queue.
      unit: s
      worst: max
      queries:
        - expr: |
            topk(10,
              sum by (host_name, instance, device) (rate(system_disk_operation_time_seconds_total{device!~"loop.*", host_name=~"$host_name", instance=~"$instance"}[$__rate_interval]))
                / (sum by (host_name, instance, device) (rate(system_disk_operations_total[$__rate_interval])) > 0)
            )
          legend: '{{host_name}} {{instance}} {{device}}'
      when_empty: This needs the scraper disk of the receiver hostmetrics, and a disk that is in use.
    - title: Disk traffic
      description: The busiest disk of each host. A flat top, together with a rising latency, is the limit of the disk.
      unit: Bps
      worst: max
      queries:
        - expr: |
            topk by (direction) (5, max by (host_name, instance, direction) (
              rate(system_disk_io_bytes_total{host_name=~"$host_name", instance=~"$instance"}[$__rate_interval])
            ))
          legend: '{{host_name}} {{instance}} {{direction}}'
      when_empty: This needs the scraper disk of the receiver hostmetrics.
    - title: Network traffic
      description: The busiest interface of each host, other than the loopback. A flat top is the limit of the link.
      unit: bps
      worst: max
      queries:
        - expr: |
            topk by (direction) (5, 8 * max by (host_name, instance, direction) (
              rate(system_network_io_bytes_total{device!="lo", host_name=~"$host_name", instance=~"$instance"}[$__rate_interval])
            ))
          legend: '{{host_name}} {{instance}} {{direction}}'
      when_empty: This needs the scraper network of the receiver hostmetrics.
    - title: Lost packets per second
      description: Packets that an interface dropped, or that had errors. Connections stall while they are sent again.
      worst: max
      queries:
        - expr: |
            topk(10, sum by (host_name, instance) (
              rate(system_network_dropped_total{host_name=~"$host_name", instance=~"$instance"}[$__rate_interval])
                + rate(system_network_errors_total[$__rate_interval])
            ))
          legend: '{{host_name}} {{instance}}'
      when_empty: This needs the scraper network of the receiver hostmetrics.
    - title: Established TCP connections
      description: A jump means more clients or slower answers. A steady rise means that a program does not close its connections.
      worst: max
      queries:
        - expr: topk(10, sum by (host_name, instance) (system_network_connections{state="ESTABLISHED", host_name=~"$host_name", instance=~"$instance"}))
          legend: '{{host_name}} {{instance}}'
      when_empty: This needs the scraper network of the receiver hostmetrics.

alerts:
  - name: HostDiskAlmostFull
    title: A disk is almost full
    expr: |
      sum without (state) (system_filesystem_usage_bytes{state="used", mode!="ro"})
        / sum without (state) (system_filesystem_usage_bytes{state=~"used|free"}) > $threshold
    threshold: {title: Usage above, default: 0.9, unit: percentunit}
    for: 1m
    covered_by: ['system_filesystem_utilization_ratio']
    severity: warning
    summary: '{{ $labels.mountpoint }} on {{ or $labels.host_name $labels.instance "a host" }} is {{ $value | humanizePercentage }} full.'
    description: &disk Writes fail when it is full. Find what grows with du -x, and remove it or enlarge the disk.
  - name: HostInodesAlmostUsed
    title: A disk has almost no inodes left
    expr: |
      sum without (state) (system_filesystem_inodes_usage{state="used", mode!="ro"})
        / sum without (state) (system_filesystem_inodes_usage) > $threshold
    threshold: {title: Usage above, default: 0.9, unit: percentunit}
    for: 5m
    severity: warning
    summary: '{{ $labels.mountpoint }} on {{ or $labels.host_name $labels.instance "a host" }} has used {{ $value | humanizePercentage }} of its inodes.'
    description: &inodes Without inodes no file can be created, even if space is free. Find the many small files with du -x --inodes.
  - name: HostMemoryAlmostFull
    title: A host has almost no memory left
    expr: |
      sum without (state) (system_memory_usage_bytes{state="used"})
        / sum without (state) (system_memory_usage_bytes{state!~"slab.*"}) > $threshold
    threshold: {title: Usage above, default: 0.95, unit: percentunit}
    for: 5m
    covered_by: ['system_memory_utilization_ratio']
    severity: warning
    summary: '{{ or $labels.host_name $labels.instance "A host" }} uses {{ $value | humanizePercentage }} of its memory.'
    description: &memory The kernel will swap or kill a process. Find the largest processes with ps aux --sort=-rss.
  - name: HostCpuSaturated
    title: A host's CPU stays full
    expr: |
      1 - sum without (cpu, state) (rate(system_cpu_time_seconds_total{state=~"idle|wait"}[5m]))
        / sum without (cpu, state) (rate(system_cpu_time_seconds_total[5m])) > $threshold
    threshold: {title: Usage above, default: 0.95, unit: percentunit}
    for: 15m
    covered_by: ['system_cpu_utilization_ratio']
    severity: warning
    summary: '{{ or $labels.host_name $labels.instance "A host" }} uses {{ $value | humanizePercentage }} of its CPU.'
    description: &cpu Everything on this host waits for the CPU. Find the busiest processes with top.
  - name: HostStoppedReporting
    title: A host has stopped reporting
    # SDKs report memory under the same names, but no load. Their instances end with each deployment.
    expr: |
      group by (host_name, instance) (last_over_time(system_cpu_load_average_1m[1h]))
        unless group by (host_name, instance) (last_over_time(system_cpu_load_average_1m[3m]))
    for: 2m
    severity: warning
    summary: '{{ or $labels.host_name $labels.instance "A host" }} has sent no metrics for five minutes.'
    description: &silent The host, its network or its collector is down. This alert ends an hour after the last sample, even if the host stays away.

meanings:
  measures:
    - {kind: saturation, title: CPU, subject: host, priority: -1, metric: 'system_cpu_time_seconds_total{state="idle"}', reading: rate, is_idle: true}
    - kind: saturation
      title: memory
      subject: host
      priority: -1
      metric: system_memory_usage_bytes{state="used"}
      share_of: system_memory_usage_bytes{state=~"used|free|cached|buffered|inactive"}
    - kind: saturation
      title: disk
      subject: host
      priority: -1
      metric: system_filesystem_usage_bytes{state="used", type!~"tmpfs|ramfs|overlay|squashfs|iso9660"}
      share_of: system_filesystem_usage_bytes
      details: [mountpoint]

tests:
  - name: a full disk without its reserved blocks, but not one that is read-only
    interval: 1m
    input_series:
      - {series: 'system_filesystem_usage_bytes{host_name="a", mountpoint="/", mode="rw", state="used"}', values: 50 50 95x3}
      - {series: 'system_filesystem_usage_bytes{host_name="a", mountpoint="/", mode="rw", state="free"}', values: 50 50 5x3}
      - {series: 'system_filesystem_usage_bytes{host_name="a", mountpoint="/", mode="rw", state="reserved"}', values: 10x5}
      - {series: 'system_filesystem_usage_bytes{host_name="a", mountpoint="/snap", mode="ro", state="used"}', values: 100x5}
    alert_rule_test:
      - {eval_time: 2m, alertname: HostDiskAlmostFull}
      - eval_time: 3m
        alertname: HostDiskAlmostFull
        exp_alerts:
          - exp_labels: {severity: warning, host_name: a, mountpoint: /, mode: rw}
            exp_annotations: {summary: / on a is 95% full., description: *disk}
  - name: used inodes on a host without a name
    interval: 1m
    input_series:
      - {series: 'system_filesystem_inodes_usage{mountpoint="/", state="used"}', values: 96x6}
      - {series: 'system_filesystem_inodes_usage{mountpoint="/", state="free"}', values: 4x6}
      - {series: 'system_filesystem_inodes_usage{mountpoint="/boot/efi", state="used"}', values: '0x6'}
      - {series: 'system_filesystem_inodes_usage{mountpoint="/boot/efi", state="free"}', values: '0x6'}
    alert_rule_test:
      - eval_time: 6m
        alertname: HostInodesAlmostUsed
        exp_alerts:
          - exp_labels: {severity: warning, mountpoint: /}
            exp_annotations: {summary: / on a host has used 96% of its inodes., description: *inodes}
  - name: full memory, but not a full cache
    interval: 1m
    input_series:
      - {series: 'system_memory_usage_bytes{instance="a", state="used"}', values: 98x6}
      - {series: 'system_memory_usage_bytes{instance="a", state="free"}', values: 2x6}
      - {series: 'system_memory_usage_bytes{instance="a", state="slab_unreclaimable"}', values: 20x6}
      - {series: 'system_memory_usage_bytes{instance="b", state="used"}', values: 40x6}
      - {series: 'system_memory_usage_bytes{instance="b", state="cached"}', values: 60x6}
    alert_rule_test:
      - eval_time: 6m
        alertname: HostMemoryAlmostFull
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: a uses 98% of its memory., description: *memory}
  - name: a full CPU, but not one that waits for a disk
    interval: 1m
    input_series:
      - {series: 'system_cpu_time_seconds_total{host_name="a", cpu="cpu0", state="idle"}', values: 100+1x25}
      - {series: 'system_cpu_time_seconds_total{host_name="a", cpu="cpu0", state="user"}', values: 500+49x25}
      - {series: 'system_cpu_time_seconds_total{host_name="b", state="idle"}', values: 100x25}
      - {series: 'system_cpu_time_seconds_total{host_name="b", state="wait"}', values: 100+50x25}
      - {series: 'system_cpu_time_seconds_total{host_name="b", state="user"}', values: 100+10x25}
    alert_rule_test:
      - eval_time: 25m
        alertname: HostCpuSaturated
        exp_alerts:
          - exp_labels: {severity: warning, host_name: a}
            exp_annotations: {summary: a uses 98% of its CPU., description: *cpu}
  - name: a silent host
    interval: 1m
    input_series:
      - {series: 'system_cpu_load_average_1m{host_name="a"}', values: 1x2}
      - {series: 'system_cpu_load_average_1m{host_name="b"}', values: 1x10}
    alert_rule_test:
      - {eval_time: 5m, alertname: HostStoppedReporting}
      - eval_time: 9m
        alertname: HostStoppedReporting
        exp_alerts:
          - exp_labels: {severity: warning, host_name: a}
            exp_annotations: {summary: a has sent no metrics for five minutes., description: *silent}
