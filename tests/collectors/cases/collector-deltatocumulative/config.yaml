receivers:
  otlp: {protocols: {http: {endpoint: "127.0.0.1:4318"}}}
processors:
  deltatocumulative: {max_stale: 10m}
exporters:
  otlphttp/1: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    metrics/1: {receivers: [otlp], processors: [deltatocumulative], exporters: [otlphttp/1]}
