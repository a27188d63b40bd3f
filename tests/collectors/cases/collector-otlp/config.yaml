receivers:
  otlp: {protocols: {grpc: {}, http: {}}}
processors:
  memory_limiter: {check_interval: 1s, limit_mib: 500}
  batch: {}
exporters:
  otlphttp: {endpoint: "https://127.0.0.1:22001/otlp", headers: {X-Scope-OrgID: shop}}
service:
  pipelines:
    logs: {receivers: [otlp], processors: [memory_limiter, batch], exporters: [otlphttp]}
    metrics: {receivers: [otlp], processors: [memory_limiter, batch], exporters: [otlphttp]}
    traces: {receivers: [otlp], processors: [memory_limiter, batch], exporters: [otlphttp]}
