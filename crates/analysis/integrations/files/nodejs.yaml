# Other runtimes have the metrics process_* too, so their queries also ask for a metric of Node.js.
title: Node.js
description: Node.js processes, as the library prom-client reports them.
recognised_by: [nodejs_heap_size_used_bytes]

dashboard:
  variables:
    - {label: job, title: Service}
    - {label: instance, title: Instance}
  panels:
    - title: Longest block of the event loop
      description: No request makes progress during a block. The floor of 10 ms is the resolution of the measurement.
      unit: s
      worst: max
      alert: NodejsEventLoopBlocked
      current: {title: Longest block, of: max}
      queries:
        - expr: topk(10, nodejs_eventloop_lag_max_seconds{job=~"$job", instance=~"$instance"})
          legend: '{{job}} {{instance}}'
      when_empty: This needs collectDefaultMetrics() of prom-client.
    - title: CPU in use, in cores
      description: JavaScript runs on one thread, so a process near 1 is saturated however many cores the host has.
      worst: max
      current: {title: Most cores in use, of: max}
      queries:
        - expr: topk(10, rate(process_cpu_seconds_total{job=~"$job", instance=~"$instance"}[$__rate_interval]) and on (job, instance) nodejs_heap_size_used_bytes)
          legend: '{{job}} {{instance}}'
      when_empty: This needs collectDefaultMetrics() of prom-client.
    - title: Heap in use
      description: If the low points rise, the program keeps more and more. It crashes at --max-old-space-size.
      unit: bytes
      worst: max
      current: {title: Largest heap, of: max}
      queries:
        - expr: topk(10, nodejs_heap_size_used_bytes{job=~"$job", instance=~"$instance"})
          legend: '{{job}} {{instance}}'
      when_empty: This needs collectDefaultMetrics() of prom-client.
    - title: Event loop delay, 99th percentile
      description: If this rises too, blocks are frequent and most requests notice them.
      unit: s
      worst: max
      queries:
        - expr: topk(10, nodejs_eventloop_lag_p99_seconds{job=~"$job", instance=~"$instance"})
          legend: '{{job}} {{instance}}'
      when_empty: This needs collectDefaultMetrics() of prom-client.
    - title: Time in garbage collection
      description: The share of time in which no JavaScript runs. It climbs shortly before a process dies of a full heap.
      unit: percentunit
      worst: max
      alert: NodejsGarbageCollectionHigh
      current: {title: Most time in GC, of: max}
      queries:
        - expr: topk(10, sum by (job, instance) (rate(nodejs_gc_duration_seconds_sum{job=~"$job", instance=~"$instance"}[$__rate_interval])))
          legend: '{{job}} {{instance}}'
      when_empty: This needs collectDefaultMetrics() of prom-client, and a first garbage collection.
    - title: Memory of the process
      description: The ten largest resident sets. If this rises while the heap does not, look at buffers and native modules.
      unit: bytes
      worst: max
      queries:
        - expr: topk(10, process_resident_memory_bytes{job=~"$job", instance=~"$instance"} and on (job, instance) nodejs_heap_size_used_bytes)
          legend: '{{job}} {{instance}}'
      when_empty: This needs collectDefaultMetrics() of prom-client.
    - title: Active resources
      description: Sockets, timers and requests that are open. A rise means that work piles up, or that something is not closed.
      unit: short
      worst: max
      queries:
        - expr: topk(10, sum by (job, instance) (nodejs_active_resources{job=~"$job", instance=~"$instance"}))
          legend: '{{job}} {{instance}}'
      when_empty: This needs collectDefaultMetrics() of a recent prom-client, and Node.js 18 or later.
    - title: File descriptors in use
      description: The ten processes that are nearest to their limit. At 100%, they can open no file and accept no connection.
      unit: percentunit
      worst: max
      alert: NodejsFileDescriptorsAlmostUsed
      queries:
        - expr: topk(10, process_open_fds{job=~"$job", instance=~"$instance"} / process_max_fds and on (job, instance) nodejs_heap_size_used_bytes)
          legend: '{{job}} {{instance}}'
      when_empty: This needs collectDefaultMetrics() of prom-client, on Linux.
    - title: Time since start
      description: The processes that started most recently. One that stays at the top is crashing.
      type: bargauge
      unit: s
      queries:
        - expr: bottomk(6, time() - process_start_time_seconds{job=~"$job", instance=~"$instance"} and on (job, instance) nodejs_heap_size_used_bytes)
          legend: '{{job}} {{instance}}'
      when_empty: This needs collectDefaultMetrics() of prom-client.

alerts:
  - name: NodejsEventLoopBlocked
    title: The event loop is blocked again and again
    # Percentiles miss long blocks, because a block is one measurement however long it lasts.
    expr: nodejs_eventloop_lag_max_seconds > $threshold
    threshold: {title: Longest block above, default: 1, unit: s}
    for: 5m
    covered_by: ['nodejs_eventloop_lag_seconds', 'nodejs_eventloop_lag_p99_seconds']
    severity: warning
    summary: 'The event loop of {{ $labels.job }} {{ $labels.instance }} is blocked for up to {{ $value | humanizeDuration }} at a time.'
    description: &blocked All its requests wait meanwhile. Look for synchronous calls and large JSON documents in a CPU profile, and for CPU throttling.
  - name: NodejsGarbageCollectionHigh
    title: A Node.js process spends much time in garbage collection
    # The limit of the heap is not among the metrics, so this stands for a full heap.
    expr: sum without (kind) (rate(nodejs_gc_duration_seconds_sum[5m])) > $threshold
    threshold: {title: Share of time above, default: 0.25, unit: percentunit}
    for: 5m
    severity: warning
    summary: '{{ $labels.job }} {{ $labels.instance }} spends {{ $value | humanizePercentage }} of its time in garbage collection.'
    description: &collection Its heap is probably near the limit, at which it crashes. Compare two heap snapshots, or raise --max-old-space-size.
  - name: NodejsFileDescriptorsAlmostUsed
    title: A process has almost no file descriptors left
    expr: process_open_fds / process_max_fds > $threshold and on (job, instance) nodejs_heap_size_used_bytes
    threshold: {title: Usage above, default: 0.85, unit: percentunit}
    for: 5m
    severity: warning
    summary: '{{ $labels.job }} {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors.'
    description: &descriptors At the limit it can open no file and accept no connection. ls -l /proc/PID/fd shows what it keeps open.

meanings:
  measures:
    - {kind: saturation, title: event loop, subject: process, metric: nodejs_eventloop_utilization_ratio}

tests:
  - name: repeated blocks, but not a single one
    interval: 1m
    input_series:
      - {series: 'nodejs_eventloop_lag_max_seconds{job="shop", instance="a"}', values: 2x6}
      - {series: 'nodejs_eventloop_lag_max_seconds{job="shop", instance="b"}', values: 0.01x5 2}
    alert_rule_test:
      - eval_time: 6m
        alertname: NodejsEventLoopBlocked
        exp_alerts:
          - exp_labels: {severity: warning, job: shop, instance: a}
            exp_annotations: {summary: The event loop of shop a is blocked for up to 2s at a time., description: *blocked}
  - name: collections of all kinds add up
    interval: 1m
    input_series:
      - {series: 'nodejs_gc_duration_seconds_sum{job="shop", instance="a", kind="major"}', values: 100+12x12}
      - {series: 'nodejs_gc_duration_seconds_sum{job="shop", instance="a", kind="minor"}', values: 100+12x12}
      - {series: 'nodejs_gc_duration_seconds_sum{job="shop", instance="b", kind="minor"}', values: 100+3x12}
    alert_rule_test:
      - eval_time: 12m
        alertname: NodejsGarbageCollectionHigh
        exp_alerts:
          - exp_labels: {severity: warning, job: shop, instance: a}
            exp_annotations: {summary: shop a spends 40% of its time in garbage collection., description: *collection}
  - name: used descriptors, but not in another runtime
    interval: 1m
    input_series:
      - {series: 'nodejs_heap_size_used_bytes{job="shop", instance="a"}', values: 1x6}
      - {series: 'process_open_fds{job="shop", instance="a"}', values: 90x6}
      - {series: 'process_max_fds{job="shop", instance="a"}', values: 100x6}
      - {series: 'process_open_fds{job="shop", instance="b"}', values: 90x6}
      - {series: 'process_max_fds{job="shop", instance="b"}', values: 100x6}
    alert_rule_test:
      - eval_time: 6m
        alertname: NodejsFileDescriptorsAlmostUsed
        exp_alerts:
          - exp_labels: {severity: warning, job: shop, instance: a}
            exp_annotations: {summary: shop a uses 90% of its file descriptors., description: *descriptors}
