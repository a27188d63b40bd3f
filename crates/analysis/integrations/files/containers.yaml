# Recorded from Trefoil's agent on real cgroups of version 1. No cAdvisor or kubelet ran; their labels are as documented.
#
# Only containers have the label name, so name!="" leaves out the cgroups of pods and of the host, which contain them. In Kubernetes
# the name is an id, so the panels replace it by that of the pod.
title: Containers
description: Containers of Docker and Kubernetes, as Trefoil's agent, cAdvisor or the kubelet reports them.
recognised_by: ['container_memory_working_set_bytes{name!=""}']

dashboard:
  variables:
    - {label: instance, title: Host}
    - {label: namespace, title: Namespace}
    - {label: pod, title: Pod}
  panels:
    - title: Share of the memory limit in use
      description: The working set of the ten containers that are nearest to their limit. At 100%, the kernel drops caches, and then kills a process.
      width: 12
      unit: percentunit
      worst: max
      current: {title: Highest memory usage, of: max}
      queries:
        - expr: |
            topk(10, max by (instance, name, container) (label_replace(
              container_memory_working_set_bytes{name!="", instance=~"$instance", namespace=~"$namespace", pod=~"$pod"}
                / (container_spec_memory_limit_bytes > 0),
            "name", "$1", "pod", "(.+)")))
          legend: &container '{{name}} {{container}} on {{instance}}'
      when_empty: No container has a memory limit, or the scrape job drops container_spec_memory_limit_bytes.
    - title: CPU throttling
      description: The share of scheduling periods in which a container reached its CPU limit and had to wait. This adds latency even if its average use is low.
      width: 12
      unit: percentunit
      worst: max
      alert: ContainerCpuThrottled
      current: {title: Most throttled, of: max}
      queries:
        - expr: |
            topk(10, max by (instance, name, container) (label_replace(
              rate(container_cpu_cfs_throttled_periods_total{name!="", instance=~"$instance", namespace=~"$namespace", pod=~"$pod"}[$__rate_interval])
                / clamp_min(rate(container_cpu_cfs_periods_total[$__rate_interval]), 0.001),
            "name", "$1", "pod", "(.+)")))
          legend: *container
      when_empty: No container has a CPU limit, so none is throttled.
    - title: CPU in use, in cores
      description: The ten busiest containers.
      worst: max
      current: {title: Most cores in use, of: max}
      queries:
        - expr: |
            topk(10, sum by (instance, name, container) (label_replace(
              rate(container_cpu_usage_seconds_total{name!="", instance=~"$instance", namespace=~"$namespace", pod=~"$pod"}[$__rate_interval]),
            "name", "$1", "pod", "(.+)")))
          legend: *container
      when_empty: This needs the agent's container_metrics or cAdvisor, and two samples.
    - title: Memory in use
      description: The ten largest working sets. A line that only rises is a leak, and a sudden drop is a restart or a killed process.
      unit: bytes
      worst: max
      current: {title: Largest container, of: max}
      queries:
        - expr: |
            topk(10, max by (instance, name, container) (label_replace(
              container_memory_working_set_bytes{name!="", instance=~"$instance", namespace=~"$namespace", pod=~"$pod"},
            "name", "$1", "pod", "(.+)")))
          legend: *container
      when_empty: This needs the agent's container_metrics or cAdvisor.
    - title: Time since start
      description: The containers that started most recently. One that stays at the top is crashing.
      type: bargauge
      unit: s
      queries:
        - expr: |
            bottomk(6, time() - max by (instance, name, container) (label_replace(
              container_start_time_seconds{name!="", container!="POD", image!~".*[/-]pause[:@].*", instance=~"$instance", namespace=~"$namespace", pod=~"$pod"},
            "name", "$1", "pod", "(.+)")))
          legend: *container
      when_empty: This needs container_start_time_seconds from the agent's container_metrics or from cAdvisor.
    - title: Processes killed for lack of memory
      description: Kills in the five minutes before each point. A container that ends with its process is often gone before it can report the kill.
      worst: max
      queries:
        # The line "none" tells a quiet time from missing metrics.
        - expr: |
            topk(10, round(sum by (instance, name, container) (label_replace(
              increase(container_oom_events_total{name!="", instance=~"$instance", namespace=~"$namespace", pod=~"$pod"}[5m]),
            "name", "$1", "pod", "(.+)"))) > 0)
              or on () label_replace(label_replace(0 * count(container_oom_events_total{name!=""}), "name", "none", "", ""), "instance", "any host", "", "")
          legend: *container
      when_empty: This needs the agent's container_metrics, or cAdvisor with the metrics oom_event.
    - title: Network traffic
      description: The busiest interface of each pod, and of each container outside of pods. One in the host's network shows the host's traffic.
      unit: bps
      worst: max
      queries:
        # The agent reports traffic for the pod, and the kubelet for its sandbox. "unless" drops the host, which has neither name.
        - expr: |
            topk(5, 8 * max by (instance, name) (label_replace(
              rate(container_network_receive_bytes_total{instance=~"$instance", namespace=~"$namespace", pod=~"$pod"}[$__rate_interval]),
            "name", "$1", "pod", "(.+)")) unless on (name) vector(0))
          legend: '{{name}} on {{instance}} received'
        - expr: |
            topk(5, 8 * max by (instance, name) (label_replace(
              rate(container_network_transmit_bytes_total{instance=~"$instance", namespace=~"$namespace", pod=~"$pod"}[$__rate_interval]),
            "name", "$1", "pod", "(.+)")) unless on (name) vector(0))
          legend: '{{name}} on {{instance}} sent'
      when_empty: This needs the agent's container_metrics with the host's /proc, or cAdvisor with the metrics network.
    - title: Threads
      description: The ten containers with the most threads and processes. A steady rise is a leak, or work that piles up.
      worst: max
      queries:
        - expr: |
            topk(10, max by (instance, name, container) (label_replace(
              container_threads{name!="", instance=~"$instance", namespace=~"$namespace", pod=~"$pod"},
            "name", "$1", "pod", "(.+)")))
          legend: *container
      when_empty: This needs the agent's container_metrics, or cAdvisor with the metrics process.

# Kills and restarts in pods are left to the integration kubernetes, which knows their reason.
alerts:
  - name: ContainerMemoryNearLimit
    title: A container is near its memory limit
    # The working set includes active caches, which keep a healthy database at its limit.
    expr: |
      max by (cluster, instance, namespace, pod, container, name) (
        container_memory_rss{name!=""} / (container_spec_memory_limit_bytes > 0)
      ) > $threshold
    threshold: {title: Share of the limit above, default: 0.9, unit: percentunit}
    for: 10m
    covered_by: ['container_memory_working_set_bytes', 'container_memory_usage_bytes']
    severity: warning
    summary: >-
      {{ if $labels.pod }}{{ $labels.container }} in {{ $labels.namespace }}/{{ $labels.pod }}{{ else }}{{ $labels.name }} on {{ $labels.instance }}{{ end }}
      uses {{ $value | humanizePercentage }} of its memory limit.
    description: &memory This does not count caches, so the kernel kills a process at 100%. Raise the limit, or find what grows.
  - name: ContainerCpuThrottled
    title: A container is held back by its CPU limit
    # Periods are counted only while a container runs, so one that seldom wakes would otherwise seem starved.
    expr: |
      max by (cluster, instance, namespace, pod, container, name) (
        rate(container_cpu_cfs_throttled_periods_total{name!=""}[5m]) / (rate(container_cpu_cfs_periods_total[5m]) > 5)
      ) > $threshold
    threshold: {title: Throttled share of periods above, default: 0.75, unit: percentunit}
    for: 15m
    covered_by: ['container_cpu_cfs_throttled_seconds_total']
    severity: warning
    summary: >-
      {{ if $labels.pod }}{{ $labels.container }} in {{ $labels.namespace }}/{{ $labels.pod }}{{ else }}{{ $labels.name }} on {{ $labels.instance }}{{ end }}
      reaches its CPU limit in {{ $value | humanizePercentage }} of its periods.
    description: &cpu Its work waits, even if the host has idle cores. Raise the limit, or find what uses the CPU.
  - name: ContainerProcessKilled
    title: A process in a container outside Kubernetes was killed for lack of memory
    expr: sum by (instance, name) (increase(container_oom_events_total{name!="", pod=""}[15m])) > 0
    severity: warning
    summary: 'A process in {{ $labels.name }} on {{ $labels.instance }} was killed for lack of memory.'
    description: &killed Its work was lost, even if the container still runs. The kernel's log names the process. Raise the limit, or find what grows.
  - name: ContainerRestartsOften
    title: A container outside Kubernetes restarts again and again
    # Docker restarts a container under the same id, with a new cgroup.
    expr: max by (instance, name) (resets(container_cpu_usage_seconds_total{name!="", pod=""}[30m])) > $threshold
    threshold: {title: Restarts in 30 minutes above, default: 2}
    severity: warning
    summary: '{{ $labels.name }} on {{ $labels.instance }} has restarted at least {{ $value }} times in 30 minutes.'
    description: &restarts Read its last log lines before a restart. docker inspect shows its exit code, and whether it ran out of memory.
  - name: ContainersReportedTwice
    title: Two sources report the same containers
    # The wait outlasts the old series after a change of labels.
    expr: count by (cluster) (count by (cluster, id) (container_memory_working_set_bytes{name!="", id!=""}) > 1)
    for: 15m
    severity: warning
    summary: 'Two sources report {{ $value }} of the containers, so sums count them twice.'
    description: &twice Trefoil's agent replaces cAdvisor. Stop scraping cAdvisor or /metrics/cadvisor of the kubelet, or turn off container_metrics in the agent.

meanings:
  measures:
    - {kind: cpu_cores, title: CPU usage, subject: pod, priority: 2, metric: container_cpu_usage_seconds_total, reading: rate}
    # OpenTelemetry's container.cpu.usage is a gauge.
    - {kind: cpu_cores, title: CPU usage, subject: pod, priority: 2, metric: container_cpu_usage}
    - {kind: memory_bytes, title: memory usage, subject: pod, priority: 1, metric: container_memory_working_set_bytes}
    - kind: saturation
      title: CPU throttling
      subject: container
      metric: container_cpu_cfs_throttled_periods_total
      reading: rate
      share_of: container_cpu_cfs_periods_total
    - kind: saturation
      title: usage of the memory limit
      subject: container
      priority: 1
      metric: container_memory_working_set_bytes
      share_of: container_spec_memory_limit_bytes
    - {kind: oom_kills, title: OOM kills, subject: container, metric: container_oom_events_total}

tests:
  - name: memory at the limit, but not of the pod's own cgroup or without a limit
    interval: 1m
    input_series:
      - {series: 'container_memory_rss{namespace="shop", pod="cart-1", container="cart", name="1f"}', values: 95x11}
      - {series: 'container_spec_memory_limit_bytes{namespace="shop", pod="cart-1", container="cart", name="1f"}', values: 100x11}
      - {series: 'container_memory_rss{namespace="shop", pod="cart-1"}', values: 95x11}
      - {series: 'container_spec_memory_limit_bytes{namespace="shop", pod="cart-1"}', values: 100x11}
      - {series: 'container_memory_rss{instance="a", name="proxy"}', values: 95x11}
      - {series: 'container_spec_memory_limit_bytes{instance="a", name="proxy"}', values: '0x11'}
    alert_rule_test:
      - eval_time: 11m
        alertname: ContainerMemoryNearLimit
        exp_alerts:
          - exp_labels: {severity: warning, namespace: shop, pod: cart-1, container: cart, name: 1f}
            exp_annotations: {summary: cart in shop/cart-1 uses 95% of its memory limit., description: *memory}
  - name: throttling, but not of a container that seldom runs
    interval: 1m
    input_series:
      - {series: 'container_cpu_cfs_periods_total{instance="a", name="queue"}', values: 1000+600x25}
      - {series: 'container_cpu_cfs_throttled_periods_total{instance="a", name="queue"}', values: 1000+540x25}
      - {series: 'container_cpu_cfs_periods_total{instance="a", name="exporter"}', values: 1000+10x25}
      - {series: 'container_cpu_cfs_throttled_periods_total{instance="a", name="exporter"}', values: 1000+9x25}
    alert_rule_test:
      - eval_time: 25m
        alertname: ContainerCpuThrottled
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, name: queue}
            exp_annotations: {summary: queue on a reaches its CPU limit in 90% of its periods., description: *cpu}
  - name: a kill counts once, and not in a pod
    interval: 1m
    input_series:
      - {series: 'container_oom_events_total{instance="a", name="queue"}', values: 0 0 1x20}
      - {series: 'container_oom_events_total{instance="a", id="/"}', values: 0 0 1x20}
      - {series: 'container_oom_events_total{instance="a", name="1f", pod="cart-1"}', values: 0 0 1x20}
    alert_rule_test:
      - eval_time: 3m
        alertname: ContainerProcessKilled
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, name: queue}
            exp_annotations: {summary: A process in queue on a was killed for lack of memory., description: *killed}
      - {eval_time: 20m, alertname: ContainerProcessKilled}
  - name: three restarts, but not one
    interval: 1m
    input_series:
      - {series: 'container_cpu_usage_seconds_total{instance="a", name="queue"}', values: 9 1 2 1 2 1}
      - {series: 'container_cpu_usage_seconds_total{instance="a", name="proxy"}', values: 9 1 2 3 4 5}
    alert_rule_test:
      - eval_time: 5m
        alertname: ContainerRestartsOften
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, name: queue}
            exp_annotations: {summary: queue on a has restarted at least 3 times in 30 minutes., description: *restarts}
  - name: a container from the agent and from the kubelet, but not one from the agent alone
    interval: 1m
    input_series:
      - {series: 'container_memory_working_set_bytes{instance="a", id="/kubepods/1f", name="1f"}', values: 5x20}
      - {series: 'container_memory_working_set_bytes{instance="10.0.0.1:10250", id="/kubepods/1f", name="1f"}', values: 5x20}
      - {series: 'container_memory_working_set_bytes{instance="b", id="/kubepods/2e", name="2e"}', values: 5x20}
    alert_rule_test:
      - eval_time: 16m
        alertname: ContainersReportedTwice
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: 'Two sources report 1 of the containers, so sums count them twice.', description: *twice}
