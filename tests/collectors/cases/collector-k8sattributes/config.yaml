receivers:
  otlp: {protocols: {http: {}}}
processors:
  k8sattributes:
    wait_for_metadata: true
    extract: {labels: [{tag_name: app, key: app, from: pod}]}
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    logs: {receivers: [otlp], processors: [k8sattributes], exporters: [otlphttp]}
