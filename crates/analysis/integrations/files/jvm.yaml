# Most queries have three alternatives, in this order: the Prometheus client, Micrometer and OpenTelemetry.
title: JVM
description: Java virtual machines, as the Prometheus client 1.x, Micrometer or OpenTelemetry's Java agent reports them.
recognised_by: [jvm_threads_current, jvm_threads_live_threads, jvm_class_count]

dashboard:
  variables:
    - {label: job, title: Service}
    - {label: instance, title: Instance}
  panels:
    - title: Old generation after a collection
      description: What survives garbage collection, as a share of the room for it. A steady rise is a leak, and ends in an OutOfMemoryError. It is 0 until the first such collection.
      unit: percentunit
      worst: max
      alert: JvmHeapAlmostFull
      current: {title: Fullest old generation, of: max}
      queries:
        - expr: |
            topk(10, max by (job, instance) (
              jvm_memory_pool_collection_used_bytes{pool=~".*(Old|Tenured).*|ZHeap|Shenandoah", job=~"$job", instance=~"$instance"} / (jvm_memory_pool_collection_max_bytes > 0)
                or jvm_gc_live_data_size_bytes{job=~"$job", instance=~"$instance"} / (jvm_gc_max_data_size_bytes > 0)
                or jvm_memory_used_after_last_gc_bytes{jvm_memory_pool_name=~".*(Old|Tenured).*|ZHeap|Shenandoah", job=~"$job", instance=~"$instance"} / jvm_memory_limit_bytes
            ))
          legend: '{{job}} {{instance}}'
      when_empty: This needs JvmMetrics of the Prometheus client, JvmGcMetrics of Micrometer, or OpenTelemetry's Java agent.
    - title: Time in garbage collection
      description: The share of time in which the application is paused. Above a few percent, the heap is too small or too full.
      unit: percentunit
      worst: max
      alert: JvmGarbageCollectionHigh
      current: {title: Most time in GC, of: max}
      queries:
        # The "Cycles" of ZGC and Shenandoah run beside the application.
        - expr: |
            topk(10, sum by (job, instance) (
              rate(jvm_gc_collection_seconds_sum{gc!~".*Cycles", job=~"$job", instance=~"$instance"}[$__rate_interval])
                or rate(jvm_gc_pause_seconds_sum{job=~"$job", instance=~"$instance"}[$__rate_interval])
                or rate(jvm_gc_duration_seconds_sum{jvm_gc_name!~".*Cycles", job=~"$job", instance=~"$instance"}[$__rate_interval])
            ))
          legend: '{{job}} {{instance}}'
      when_empty: This needs JvmMetrics of the Prometheus client, JvmGcMetrics of Micrometer, or OpenTelemetry's Java agent, and a first garbage collection.
    - title: CPU in use, in cores
      description: The ten busiest JVMs. If this rises with the time in garbage collection, look at the heap first.
      worst: max
      current: {title: Most cores in use, of: max}
      queries:
        # Older versions of Micrometer have only process_cpu_usage, which is much noisier.
        - expr: |
            topk(10, max by (job, instance) (
              (rate(process_cpu_seconds_total{job=~"$job", instance=~"$instance"}[$__rate_interval]) and on (job, instance) jvm_threads_current)
                or rate(process_cpu_time_ns_total{job=~"$job", instance=~"$instance"}[$__rate_interval]) / 1e9
                or process_cpu_usage{job=~"$job", instance=~"$instance"} * system_cpu_count
                or rate(jvm_cpu_time_seconds_total{job=~"$job", instance=~"$instance"}[$__rate_interval])
            ))
          legend: '{{job}} {{instance}}'
      when_empty: This needs JvmMetrics of the Prometheus client, ProcessorMetrics of Micrometer, or OpenTelemetry's Java agent.
    - title: Threads
      description: A jump means that requests pile up behind something slow. A flat top is a full thread pool.
      worst: max
      queries:
        - expr: |
            topk(10, sum by (job, instance) (
              jvm_threads_current{job=~"$job", instance=~"$instance"}
                or jvm_threads_live_threads{job=~"$job", instance=~"$instance"}
                or last_over_time(jvm_thread_count{job=~"$job", instance=~"$instance"}[$__rate_interval])
            ))
          legend: '{{job}} {{instance}}'
      when_empty: This needs JvmMetrics of the Prometheus client, JvmThreadMetrics of Micrometer, or OpenTelemetry's Java agent.
    - title: Blocked threads
      description: Threads that wait to enter a synchronized block. A thread dump shows which thread holds the lock.
      worst: max
      queries:
        # OpenTelemetry leaves out a state that no thread has.
        - expr: |
            topk(10, sum by (job, instance) (
              jvm_threads_state{state="BLOCKED", job=~"$job", instance=~"$instance"}
                or jvm_threads_states_threads{state="blocked", job=~"$job", instance=~"$instance"}
                or last_over_time(jvm_thread_count{jvm_thread_state="blocked", job=~"$job", instance=~"$instance"}[$__rate_interval])
                or 0 * jvm_class_count{job=~"$job", instance=~"$instance"}
            ))
          legend: '{{job}} {{instance}}'
      when_empty: This needs JvmMetrics of the Prometheus client, JvmThreadMetrics of Micrometer, or OpenTelemetry's Java agent.
    - title: Average garbage collection pause
      description: Each request that runs during a pause takes this much longer. A JVM that did not collect has 0.
      unit: s
      worst: max
      queries:
        - expr: |
            topk(10, sum by (job, instance) (
              rate(jvm_gc_collection_seconds_sum{gc!~".*Cycles", job=~"$job", instance=~"$instance"}[$__rate_interval])
                or rate(jvm_gc_pause_seconds_sum{job=~"$job", instance=~"$instance"}[$__rate_interval])
                or rate(jvm_gc_duration_seconds_sum{jvm_gc_name!~".*Cycles", job=~"$job", instance=~"$instance"}[$__rate_interval])
            ) / clamp_min(sum by (job, instance) (
              rate(jvm_gc_collection_seconds_count{gc!~".*Cycles"}[$__rate_interval])
                or rate(jvm_gc_pause_seconds_count[$__rate_interval])
                or rate(jvm_gc_duration_seconds_count{jvm_gc_name!~".*Cycles"}[$__rate_interval])
            ), 1e-9))
          legend: '{{job}} {{instance}}'
      when_empty: This needs JvmMetrics of the Prometheus client, JvmGcMetrics of Micrometer, or OpenTelemetry's Java agent, and a first garbage collection.
    - title: Heap in use
      description: Live objects and garbage. A sawtooth is normal; if its low points rise, the application keeps more and more.
      unit: bytes
      worst: max
      current: {title: Largest heap, of: max}
      queries:
        - expr: |
            topk(10, sum by (job, instance) (
              jvm_memory_used_bytes{area="heap", job=~"$job", instance=~"$instance"}
                or jvm_memory_used_bytes{jvm_memory_type="heap", job=~"$job", instance=~"$instance"}
            ))
          legend: '{{job}} {{instance}}'
      when_empty: This needs JvmMetrics of the Prometheus client, JvmMemoryMetrics of Micrometer, or OpenTelemetry's Java agent.
    - title: Memory for classes and code
      description: This is outside the heap, and counts towards a container's limit. A steady rise means that classes are generated or loaded again and again.
      unit: bytes
      worst: max
      queries:
        - expr: |
            topk(10, sum by (job, instance) (
              jvm_memory_used_bytes{area="nonheap", job=~"$job", instance=~"$instance"}
                or jvm_memory_used_bytes{jvm_memory_type="non_heap", job=~"$job", instance=~"$instance"}
            ))
          legend: '{{job}} {{instance}}'
      when_empty: This needs JvmMetrics of the Prometheus client, JvmMemoryMetrics of Micrometer, or OpenTelemetry's Java agent.
    - title: File descriptors in use
      description: The ten processes that are nearest to their limit. At 100%, they can open no file and accept no connection.
      unit: percentunit
      worst: max
      alert: JvmFileDescriptorsAlmostUsed
      queries:
        - expr: |
            topk(10, max by (job, instance) (
              (process_open_fds{job=~"$job", instance=~"$instance"} / process_max_fds and on (job, instance) jvm_threads_current)
                or process_files_open_files{job=~"$job", instance=~"$instance"} / process_files_max_files
                or jvm_file_descriptor_count{job=~"$job", instance=~"$instance"} / jvm_file_descriptor_limit
            ))
          legend: '{{job}} {{instance}}'
      when_empty: This needs JvmMetrics of the Prometheus client, FileDescriptorMetrics of Micrometer, or OpenTelemetry's option otel.instrumentation.runtime-telemetry.emit-experimental-metrics.

alerts:
  - name: JvmHeapAlmostFull
    title: The heap stays full after garbage collection
    expr: |
      max without (pool, jvm_memory_pool_name, jvm_memory_type) (
        jvm_memory_pool_collection_used_bytes{pool=~".*(Old|Tenured).*|ZHeap|Shenandoah"} / (jvm_memory_pool_collection_max_bytes > 0)
          or jvm_gc_live_data_size_bytes / (jvm_gc_max_data_size_bytes > 0)
          or jvm_memory_used_after_last_gc_bytes{jvm_memory_pool_name=~".*(Old|Tenured).*|ZHeap|Shenandoah"} / jvm_memory_limit_bytes
      ) > $threshold
    threshold: {title: Used share of the old generation above, default: 0.9, unit: percentunit}
    for: 10m
    covered_by: ['jvm_memory_used_bytes{area="heap"}']
    severity: warning
    summary: 'The old generation of {{ $labels.job }} {{ $labels.instance }} is {{ $value | humanizePercentage }} full after garbage collection.'
    description: &heap An OutOfMemoryError is near. Take a heap dump with jcmd PID GC.heap_dump before you restart it, or raise -Xmx.
  - name: JvmGarbageCollectionHigh
    title: A JVM spends much time in garbage collection
    expr: |
      sum without (gc, action, cause, jvm_gc_name, jvm_gc_action, jvm_gc_cause) (
        rate(jvm_gc_collection_seconds_sum{gc!~".*Cycles"}[5m])
          or rate(jvm_gc_pause_seconds_sum[5m])
          or rate(jvm_gc_duration_seconds_sum{jvm_gc_name!~".*Cycles"}[5m])
      ) > $threshold
    threshold: {title: Share of time above, default: 0.25, unit: percentunit}
    for: 5m
    severity: warning
    summary: '{{ $labels.job }} {{ $labels.instance }} is paused for garbage collection {{ $value | humanizePercentage }} of the time.'
    description: &collection All its requests wait during the pauses. Its heap is too small or too full, or it lacks CPU.
  - name: JvmThreadsDeadlocked
    title: Threads are deadlocked
    # Only the Prometheus client reports deadlocks by default.
    expr: jvm_threads_deadlocked > 0
    for: 2m
    severity: warning
    summary: '{{ $labels.job }} {{ $labels.instance }} has {{ $value }} deadlocked threads.'
    description: &deadlock They will never continue. Take a thread dump with jcmd PID Thread.print, which names the locks, and restart it.
  - name: JvmFileDescriptorsAlmostUsed
    title: A process has almost no file descriptors left
    expr: |
      (
        (process_open_fds / process_max_fds and on (job, instance) jvm_threads_current)
          or process_files_open_files / process_files_max_files
          or jvm_file_descriptor_count / jvm_file_descriptor_limit
      ) > $threshold
    threshold: {title: Usage above, default: 0.85, unit: percentunit}
    for: 5m
    severity: warning
    summary: '{{ $labels.job }} {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors.'
    description: &descriptors At the limit it can open no file and accept no connection. ls -l /proc/PID/fd shows what it keeps open.

meanings:
  measures:
    - {kind: cpu_cores, title: CPU usage, subject: process, priority: -2, metric: jvm_cpu_time_seconds_total, reading: rate}
    - {kind: memory_bytes, title: memory usage, subject: process, priority: -2, metric: jvm_memory_used_bytes}

tests:
  - name: a full old generation from each library, but not a full survivor space
    interval: 1m
    input_series:
      - {series: 'jvm_memory_pool_collection_used_bytes{job="shop", instance="a", pool="G1 Old Gen"}', values: 95x11}
      - {series: 'jvm_memory_pool_collection_max_bytes{job="shop", instance="a", pool="G1 Old Gen"}', values: 100x11}
      - {series: 'jvm_gc_live_data_size_bytes{job="shop", instance="b"}', values: 95x11}
      - {series: 'jvm_gc_max_data_size_bytes{job="shop", instance="b"}', values: 100x11}
      - {series: 'jvm_memory_used_after_last_gc_bytes{job="shop", instance="c", jvm_memory_pool_name="Tenured Gen"}', values: 95x11}
      - {series: 'jvm_memory_limit_bytes{job="shop", instance="c", jvm_memory_pool_name="Tenured Gen"}', values: 100x11}
      - {series: 'jvm_memory_pool_collection_used_bytes{job="shop", instance="d", pool="Survivor Space"}', values: 100x11}
      - {series: 'jvm_memory_pool_collection_max_bytes{job="shop", instance="d", pool="Survivor Space"}', values: 100x11}
    alert_rule_test:
      - eval_time: 11m
        alertname: JvmHeapAlmostFull
        exp_alerts:
          - exp_labels: {severity: warning, job: shop, instance: a}
            exp_annotations: {summary: The old generation of shop a is 95% full after garbage collection., description: *heap}
          - exp_labels: {severity: warning, job: shop, instance: b}
            exp_annotations: {summary: The old generation of shop b is 95% full after garbage collection., description: *heap}
          - exp_labels: {severity: warning, job: shop, instance: c}
            exp_annotations: {summary: The old generation of shop c is 95% full after garbage collection., description: *heap}
  - name: long pauses from each library, but not concurrent cycles
    interval: 1m
    input_series:
      - {series: 'jvm_gc_collection_seconds_sum{job="shop", instance="a", gc="Copy"}', values: 100+24x12}
      - {series: 'jvm_gc_pause_seconds_sum{job="shop", instance="b", gc="Copy", cause="Allocation Failure"}', values: 100+24x12}
      - {series: 'jvm_gc_duration_seconds_sum{job="shop", instance="c", jvm_gc_name="Copy"}', values: 100+24x12}
      - {series: 'jvm_gc_collection_seconds_sum{job="shop", instance="d", gc="ZGC Cycles"}', values: 100+24x12}
    alert_rule_test:
      - eval_time: 12m
        alertname: JvmGarbageCollectionHigh
        exp_alerts:
          - exp_labels: {severity: warning, job: shop, instance: a}
            exp_annotations: {summary: shop a is paused for garbage collection 40% of the time., description: *collection}
          - exp_labels: {severity: warning, job: shop, instance: b}
            exp_annotations: {summary: shop b is paused for garbage collection 40% of the time., description: *collection}
          - exp_labels: {severity: warning, job: shop, instance: c}
            exp_annotations: {summary: shop c is paused for garbage collection 40% of the time., description: *collection}
  - name: a deadlock
    interval: 1m
    input_series:
      - {series: 'jvm_threads_deadlocked{job="shop", instance="a"}', values: 2x3}
      - {series: 'jvm_threads_deadlocked{job="shop", instance="b"}', values: '0x3'}
    alert_rule_test:
      - eval_time: 3m
        alertname: JvmThreadsDeadlocked
        exp_alerts:
          - exp_labels: {severity: warning, job: shop, instance: a}
            exp_annotations: {summary: shop a has 2 deadlocked threads., description: *deadlock}
  - name: used descriptors from each library, but not in another runtime
    interval: 1m
    input_series:
      - {series: 'jvm_threads_current{job="shop", instance="a"}', values: 1x6}
      - {series: 'process_open_fds{job="shop", instance="a"}', values: 90x6}
      - {series: 'process_max_fds{job="shop", instance="a"}', values: 100x6}
      - {series: 'process_files_open_files{job="shop", instance="b"}', values: 90x6}
      - {series: 'process_files_max_files{job="shop", instance="b"}', values: 100x6}
      - {series: 'jvm_file_descriptor_count{job="shop", instance="c"}', values: 90x6}
      - {series: 'jvm_file_descriptor_limit{job="shop", instance="c"}', values: 100x6}
      - {series: 'process_open_fds{job="shop", instance="d"}', values: 90x6}
      - {series: 'process_max_fds{job="shop", instance="d"}', values: 100x6}
    alert_rule_test:
      - eval_time: 6m
        alertname: JvmFileDescriptorsAlmostUsed
        exp_alerts:
          - exp_labels: {severity: warning, job: shop, instance: a}
            exp_annotations: {summary: shop a uses 90% of its file descriptors., description: *descriptors}
          - exp_labels: {severity: warning, job: shop, instance: b}
            exp_annotations: {summary: shop b uses 90% of its file descriptors., description: *descriptors}
          - exp_labels: {severity: warning, job: shop, instance: c}
            exp_annotations: {summary: shop c uses 90% of its file descriptors., description: *descriptors}
