# Other runtimes have the metrics process_* too, so their queries also ask for a metric of Go.
title: Go
description: Go programs, as the Prometheus library client_golang reports them.
recognised_by: [go_goroutines]

dashboard:
  variables:
    - {label: job, title: Service}
    - {label: instance, title: Instance}
  panels:
    - title: Goroutines
      description: A jump means that requests pile up behind something slow. A line that only rises is a leak.
      unit: short
      worst: max
      alert: GoTooManyGoroutines
      current: {title: Most goroutines, of: max}
      queries:
        - expr: topk(10, go_goroutines{job=~"$job", instance=~"$instance"})
          legend: '{{job}} {{instance}}'
      when_empty: This needs the Go collector of client_golang, which its default registry has.
    - title: CPU in use, in cores
      description: The ten busiest processes. If this rises with the garbage collections, the program allocates too much or is at its GOMEMLIMIT.
      worst: max
      current: {title: Most cores in use, of: max}
      queries:
        - expr: topk(10, rate(process_cpu_seconds_total{job=~"$job", instance=~"$instance"}[$__rate_interval]) and on (job, instance) go_goroutines)
          legend: '{{job}} {{instance}}'
      when_empty: This needs the process collector of client_golang.
    - title: Memory of the process
      description: The ten largest resident sets. If this rises while the heap does not, look at goroutines and C libraries.
      unit: bytes
      worst: max
      current: {title: Largest process, of: max}
      queries:
        - expr: topk(10, process_resident_memory_bytes{job=~"$job", instance=~"$instance"} and on (job, instance) go_goroutines)
          legend: '{{job}} {{instance}}'
      when_empty: This needs the process collector of client_golang.
    - title: Heap in use
      description: Live objects and garbage. If the low points rise, the program keeps more and more.
      unit: bytes
      worst: max
      queries:
        - expr: topk(10, go_memstats_heap_alloc_bytes{job=~"$job", instance=~"$instance"})
          legend: '{{job}} {{instance}}'
      when_empty: This needs the Go collector of client_golang, which its default registry has.
    - title: Allocations
      description: The more a program allocates, the more often it collects garbage.
      unit: Bps
      worst: max
      queries:
        - expr: topk(10, rate(go_memstats_alloc_bytes_total{job=~"$job", instance=~"$instance"}[$__rate_interval]))
          legend: '{{job}} {{instance}}'
      when_empty: This needs the Go collector of client_golang, which its default registry has.
    - title: Garbage collections per second
      description: Each one uses a quarter of the cores while it runs. A rise without more allocations means that the program is near its GOMEMLIMIT.
      worst: max
      queries:
        - expr: topk(10, rate(go_gc_duration_seconds_count{job=~"$job", instance=~"$instance"}[$__rate_interval]))
          legend: '{{job}} {{instance}}'
      when_empty: This needs the Go collector of client_golang, which its default registry has.
    - title: Threads
      description: Go starts a thread for each goroutine that blocks in a system call or in C, so a jump often means a slow disk or DNS server.
      worst: max
      queries:
        - expr: topk(10, go_threads{job=~"$job", instance=~"$instance"})
          legend: '{{job}} {{instance}}'
      when_empty: This needs the Go collector of client_golang, which its default registry has.
    - title: File descriptors in use
      description: The ten processes that are nearest to their limit. At 100%, they can open no file and accept no connection.
      unit: percentunit
      worst: max
      alert: GoFileDescriptorsAlmostUsed
      current: {title: Highest descriptor usage, of: max}
      queries:
        - expr: topk(10, process_open_fds{job=~"$job", instance=~"$instance"} / process_max_fds and on (job, instance) go_goroutines)
          legend: '{{job}} {{instance}}'
      when_empty: This needs the process collector of client_golang, on Linux.
    - title: Time since start
      description: The processes that started most recently. One that stays at the top is crashing.
      type: bargauge
      unit: s
      queries:
        - expr: bottomk(6, time() - process_start_time_seconds{job=~"$job", instance=~"$instance"} and on (job, instance) go_goroutines)
          legend: '{{job}} {{instance}}'
      when_empty: This needs the process collector of client_golang.

alerts:
  - name: GoTooManyGoroutines
    title: A Go program has very many goroutines
    expr: go_goroutines > $threshold
    threshold: {title: Goroutines above, default: 20000}
    for: 10m
    severity: warning
    summary: '{{ $labels.job }} {{ $labels.instance }} has {{ $value | humanize }} goroutines.'
    description: &goroutines They leak, or they wait for something slow. The goroutine profile of pprof shows where.
  - name: GoMemoryAboveLimit
    title: A Go program cannot keep its memory limit
    # A healthy program can stay just below this soft limit.
    expr: (go_memstats_sys_bytes - go_memstats_heap_released_bytes) / go_gc_gomemlimit_bytes > $threshold
    threshold: {title: Share of GOMEMLIMIT above, default: 1, unit: percentunit}
    for: 5m
    severity: warning
    summary: '{{ $labels.job }} {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its GOMEMLIMIT.'
    description: &memory The garbage collector runs all the time and cannot free enough. The heap profile of pprof shows what is kept.
  - name: GoFileDescriptorsAlmostUsed
    title: A process has almost no file descriptors left
    expr: process_open_fds / process_max_fds > $threshold and on (job, instance) go_goroutines
    threshold: {title: Usage above, default: 0.85, unit: percentunit}
    for: 5m
    severity: warning
    summary: '{{ $labels.job }} {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors.'
    description: &descriptors At the limit it can open no file and accept no connection. ls -l /proc/PID/fd shows what it keeps open.

meanings:
  measures:
    - {kind: memory_bytes, title: memory usage, subject: process, priority: -3, metric: go_memory_used_bytes}

tests:
  - name: leaked goroutines, but not a short peak
    interval: 1m
    input_series:
      - {series: 'go_goroutines{job="shop", instance="a"}', values: 30000x11}
      - {series: 'go_goroutines{job="shop", instance="b"}', values: 100x8 30000x2}
    alert_rule_test:
      - eval_time: 11m
        alertname: GoTooManyGoroutines
        exp_alerts:
          - exp_labels: {severity: warning, job: shop, instance: a}
            exp_annotations: {summary: shop a has 30k goroutines., description: *goroutines}
  - name: memory above the limit, but not what was returned to the kernel
    interval: 1m
    input_series:
      - {series: 'go_memstats_sys_bytes{job="shop", instance="a"}', values: 130x6}
      - {series: 'go_memstats_heap_released_bytes{job="shop", instance="a"}', values: 10x6}
      - {series: 'go_gc_gomemlimit_bytes{job="shop", instance="a"}', values: 100x6}
      - {series: 'go_memstats_sys_bytes{job="shop", instance="b"}', values: 130x6}
      - {series: 'go_memstats_heap_released_bytes{job="shop", instance="b"}', values: 35x6}
      - {series: 'go_gc_gomemlimit_bytes{job="shop", instance="b"}', values: 100x6}
    alert_rule_test:
      - eval_time: 6m
        alertname: GoMemoryAboveLimit
        exp_alerts:
          - exp_labels: {severity: warning, job: shop, instance: a}
            exp_annotations: {summary: shop a uses 120% of its GOMEMLIMIT., description: *memory}
  - name: used descriptors, but not in another runtime
    interval: 1m
    input_series:
      - {series: 'go_goroutines{job="shop", instance="a"}', values: 1x6}
      - {series: 'process_open_fds{job="shop", instance="a"}', values: 90x6}
      - {series: 'process_max_fds{job="shop", instance="a"}', values: 100x6}
      - {series: 'process_open_fds{job="shop", instance="b"}', values: 90x6}
      - {series: 'process_max_fds{job="shop", instance="b"}', values: 100x6}
    alert_rule_test:
      - eval_time: 6m
        alertname: GoFileDescriptorsAlmostUsed
        exp_alerts:
          - exp_labels: {severity: warning, job: shop, instance: a}
            exp_annotations: {summary: shop a uses 90% of its file descriptors., description: *descriptors}
