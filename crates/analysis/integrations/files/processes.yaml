title: Processes
description: The process metrics of Prometheus' client libraries and OpenTelemetry's SDKs, and the results of scrapes.
meanings:
  measures:
    - {kind: cpu_cores, title: CPU usage, subject: process, metric: process_cpu_seconds_total, reading: rate}
    - {kind: cpu_cores, title: CPU usage, subject: process, metric: process_cpu_time_seconds_total, reading: rate, priority: -1}
    - {kind: memory_bytes, title: memory usage, subject: process, metric: process_resident_memory_bytes}
    - {kind: memory_bytes, title: memory usage, subject: process, metric: process_memory_usage_bytes, priority: -1}
    - {kind: restarts, title: restarts, subject: process, metric: process_start_time_seconds, reading: starts}
    - {kind: saturation, title: file descriptors, subject: process, metric: process_open_fds, share_of: process_max_fds}
    - {kind: up, title: up, subject: process, metric: up}
