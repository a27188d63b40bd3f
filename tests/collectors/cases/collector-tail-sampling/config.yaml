receivers:
  otlp: {protocols: {http: {}}}
processors:
  tail_sampling:
    decision_wait: 1s
    policies: [{name: slow, type: latency, latency: {threshold_ms: 1000}}]
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    traces: {receivers: [otlp], processors: [tail_sampling], exporters: [otlphttp]}
