title: Go (OpenTelemetry)
description: Go programs, as the runtime instrumentation of the OpenTelemetry SDK reports them.
recognised_by: [go_goroutine_count]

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
        - expr: topk(10, go_goroutine_count{job=~"$job", instance=~"$instance"})
          legend: '{{job}} {{instance}}'
      when_empty: This needs runtime.Start of go.opentelemetry.io/contrib/instrumentation/runtime.
    - title: Memory in use
      description: All that the runtime holds, including stacks. A line that only rises is a leak.
      unit: bytes
      worst: max
      current: {title: Largest process, of: max}
      queries:
        - expr: topk(10, sum by (job, instance) (go_memory_used_bytes{job=~"$job", instance=~"$instance"}))
          legend: '{{job}} {{instance}}'
      when_empty: This needs runtime.Start of go.opentelemetry.io/contrib/instrumentation/runtime.
    - title: Wait for a core
      description: The average time from when a goroutine can run until it does. It rises when the program lacks CPU or is throttled.
      unit: s
      worst: max
      queries:
        - expr: |
            topk(10,
              rate(go_schedule_duration_seconds_sum{job=~"$job", instance=~"$instance"}[$__rate_interval])
                / (rate(go_schedule_duration_seconds_count[$__rate_interval]) > 0)
            )
          legend: '{{job}} {{instance}}'
      when_empty: This needs the option WithProducer(runtime.NewProducer()) of the SDK's reader.
    - title: Share of GOMEMLIMIT in use
      description: Near 100%, the garbage collector runs more and more often. Above it, it cannot free enough.
      unit: percentunit
      worst: max
      alert: GoMemoryAboveLimit
      queries:
        - expr: topk(10, sum by (job, instance) (go_memory_used_bytes{job=~"$job", instance=~"$instance"}) / max by (job, instance) (go_memory_limit_bytes))
          legend: '{{job}} {{instance}}'
      when_empty: No program sets GOMEMLIMIT.
    - title: Heap size of the next collection
      description: By default this is twice the live heap, so it shows growth without the noise of garbage.
      unit: bytes
      worst: max
      queries:
        - expr: topk(10, go_memory_gc_goal_bytes{job=~"$job", instance=~"$instance"})
          legend: '{{job}} {{instance}}'
      when_empty: This needs runtime.Start of go.opentelemetry.io/contrib/instrumentation/runtime.
    - title: Allocations
      description: The more a program allocates, the more often it collects garbage.
      unit: Bps
      worst: max
      current: {title: Highest allocation rate, of: max}
      queries:
        - expr: topk(10, rate(go_memory_allocated_bytes_total{job=~"$job", instance=~"$instance"}[$__rate_interval]))
          legend: '{{job}} {{instance}}'
      when_empty: This needs runtime.Start of go.opentelemetry.io/contrib/instrumentation/runtime.

alerts:
  - name: GoTooManyGoroutines
    title: A Go program has very many goroutines
    expr: go_goroutine_count > $threshold
    threshold: {title: Goroutines above, default: 20000}
    for: 10m
    severity: warning
    summary: '{{ $labels.job }} {{ $labels.instance }} has {{ $value | humanize }} goroutines.'
    description: &goroutines They leak, or they wait for something slow. The goroutine profile of pprof shows where.
  - name: GoMemoryAboveLimit
    title: A Go program cannot keep its memory limit
    # A healthy program can stay just below this soft limit.
    expr: sum without (go_memory_type) (go_memory_used_bytes) / go_memory_limit_bytes > $threshold
    threshold: {title: Share of GOMEMLIMIT above, default: 1, unit: percentunit}
    for: 5m
    severity: warning
    summary: '{{ $labels.job }} {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its GOMEMLIMIT.'
    description: &memory The garbage collector runs all the time and cannot free enough. The heap profile of pprof shows what is kept.

tests:
  - name: leaked goroutines, but not a short peak
    interval: 1m
    input_series:
      - {series: 'go_goroutine_count{job="shop", instance="a"}', values: 30000x11}
      - {series: 'go_goroutine_count{job="shop", instance="b"}', values: 100x8 30000x2}
    alert_rule_test:
      - eval_time: 11m
        alertname: GoTooManyGoroutines
        exp_alerts:
          - exp_labels: {severity: warning, job: shop, instance: a}
            exp_annotations: {summary: shop a has 30k goroutines., description: *goroutines}
  - name: memory above the limit, but not without one
    interval: 1m
    input_series:
      - {series: 'go_memory_used_bytes{job="shop", instance="a", go_memory_type="stack"}', values: 30x6}
      - {series: 'go_memory_used_bytes{job="shop", instance="a", go_memory_type="other"}', values: 90x6}
      - {series: 'go_memory_limit_bytes{job="shop", instance="a"}', values: 100x6}
      - {series: 'go_memory_used_bytes{job="shop", instance="b", go_memory_type="other"}', values: 900x6}
    alert_rule_test:
      - eval_time: 6m
        alertname: GoMemoryAboveLimit
        exp_alerts:
          - exp_labels: {severity: warning, job: shop, instance: a}
            exp_annotations: {summary: shop a uses 120% of its GOMEMLIMIT., description: *memory}
