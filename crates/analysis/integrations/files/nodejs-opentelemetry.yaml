title: Node.js (OpenTelemetry)
description: Node.js processes, as the runtime instrumentation of the OpenTelemetry SDK reports them.
recognised_by: [nodejs_eventloop_utilization_ratio]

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
        - expr: topk(10, nodejs_eventloop_delay_max_seconds{job=~"$job", instance=~"$instance"})
          legend: '{{job}} {{instance}}'
      when_empty: This needs the package @opentelemetry/instrumentation-runtime-node.
    - title: Event loop in use
      description: The share of time in which the loop is not idle. Near 100%, the process is saturated however many cores the host has.
      unit: percentunit
      worst: max
      current: {title: Busiest event loop, of: max}
      queries:
        - expr: topk(10, nodejs_eventloop_utilization_ratio{job=~"$job", instance=~"$instance"})
          legend: '{{job}} {{instance}}'
      when_empty: This needs the package @opentelemetry/instrumentation-runtime-node.
    - title: Heap in use
      description: If the low points rise, the program keeps more and more. It crashes at --max-old-space-size.
      unit: bytes
      worst: max
      current: {title: Largest heap, of: max}
      queries:
        - expr: topk(10, sum by (job, instance) (v8js_memory_heap_used_bytes{job=~"$job", instance=~"$instance"}))
          legend: '{{job}} {{instance}}'
      when_empty: This needs the package @opentelemetry/instrumentation-runtime-node.
    - title: Event loop delay, 99th percentile
      description: If this rises too, blocks are frequent and most requests notice them.
      unit: s
      worst: max
      queries:
        - expr: topk(10, nodejs_eventloop_delay_p99_seconds{job=~"$job", instance=~"$instance"})
          legend: '{{job}} {{instance}}'
      when_empty: This needs the package @opentelemetry/instrumentation-runtime-node.
    - title: Time in garbage collection
      description: The share of time in which no JavaScript runs. It climbs shortly before a process dies of a full heap.
      unit: percentunit
      worst: max
      alert: NodejsGarbageCollectionHigh
      current: {title: Most time in GC, of: max}
      queries:
        - expr: topk(10, sum by (job, instance) (rate(v8js_gc_duration_seconds_sum{job=~"$job", instance=~"$instance"}[$__rate_interval])))
          legend: '{{job}} {{instance}}'
      when_empty: This needs the package @opentelemetry/instrumentation-runtime-node, and a first garbage collection.
    - title: Active resources
      description: Sockets, timers and requests that are open. A rise means that work piles up, or that something is not closed.
      unit: short
      worst: max
      queries:
        - expr: topk(10, sum by (job, instance) (v8js_resource_active{job=~"$job", instance=~"$instance"}))
          legend: '{{job}} {{instance}}'
      when_empty: This needs a recent version of @opentelemetry/instrumentation-runtime-node.

alerts:
  - name: NodejsEventLoopBlocked
    title: The event loop is blocked again and again
    # Percentiles miss long blocks, because a block is one measurement however long it lasts.
    expr: nodejs_eventloop_delay_max_seconds > $threshold
    threshold: {title: Longest block above, default: 1, unit: s}
    for: 5m
    covered_by: ['nodejs_eventloop_delay_p99_seconds']
    severity: warning
    summary: 'The event loop of {{ $labels.job }} {{ $labels.instance }} is blocked for up to {{ $value | humanizeDuration }} at a time.'
    description: &blocked All its requests wait meanwhile. Look for synchronous calls and large JSON documents in a CPU profile, and for CPU throttling.
  - name: NodejsGarbageCollectionHigh
    title: A Node.js process spends much time in garbage collection
    # The limit of the heap is not among the metrics, so this stands for a full heap.
    expr: sum without (v8js_gc_type) (rate(v8js_gc_duration_seconds_sum[5m])) > $threshold
    threshold: {title: Share of time above, default: 0.25, unit: percentunit}
    for: 5m
    severity: warning
    summary: '{{ $labels.job }} {{ $labels.instance }} spends {{ $value | humanizePercentage }} of its time in garbage collection.'
    description: &collection Its heap is probably near the limit, at which it crashes. Compare two heap snapshots, or raise --max-old-space-size.

tests:
  - name: repeated blocks, but not a single one
    interval: 1m
    input_series:
      - {series: 'nodejs_eventloop_delay_max_seconds{job="shop", instance="a"}', values: 2x6}
      - {series: 'nodejs_eventloop_delay_max_seconds{job="shop", instance="b"}', values: 0.01x5 2}
    alert_rule_test:
      - eval_time: 6m
        alertname: NodejsEventLoopBlocked
        exp_alerts:
          - exp_labels: {severity: warning, job: shop, instance: a}
            exp_annotations: {summary: The event loop of shop a is blocked for up to 2s at a time., description: *blocked}
  - name: collections of all kinds add up
    interval: 1m
    input_series:
      - {series: 'v8js_gc_duration_seconds_sum{job="shop", instance="a", v8js_gc_type="major"}', values: 100+12x12}
      - {series: 'v8js_gc_duration_seconds_sum{job="shop", instance="a", v8js_gc_type="minor"}', values: 100+12x12}
      - {series: 'v8js_gc_duration_seconds_sum{job="shop", instance="b", v8js_gc_type="minor"}', values: 100+3x12}
    alert_rule_test:
      - eval_time: 12m
        alertname: NodejsGarbageCollectionHigh
        exp_alerts:
          - exp_labels: {severity: warning, job: shop, instance: a}
            exp_annotations: {summary: shop a spends 40% of its time in garbage collection., description: *collection}
