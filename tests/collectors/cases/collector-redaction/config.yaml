receivers:
  otlp: {protocols: {http: {}}}
processors:
  redaction: {allow_all_keys: true, blocked_key_patterns: [password], blocked_values: ["4[0-9]{15}", "[a-z]+@"], summary: debug}
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    logs: {receivers: [otlp], processors: [redaction], exporters: [otlphttp]}
    traces: {receivers: [otlp], processors: [redaction], exporters: [otlphttp]}
