receivers:
  otlp: {protocols: {http: {}}}
processors:
  resourcedetection: {detectors: [env, system]}
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    logs: {receivers: [otlp], processors: [resourcedetection], exporters: [otlphttp]}
