receivers:
  otlp: {protocols: {grpc: {}}}
processors:
  tail_sampling:
    decision_wait: 5s
    policies:
      - {name: errors, type: status_code, status_code: {status_codes: [ERROR]}}
      - {name: slow, type: latency, latency: {threshold_ms: 1000}}
  batch: {}
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    traces: {receivers: [otlp], processors: [tail_sampling, batch], exporters: [otlphttp]}
