receivers:
  otlp: {protocols: {http: {}}}
connectors:
  forward: {}
processors:
  attributes: {actions: [{key: password, action: delete}]}
exporters:
  otlphttp/all: {endpoint: "http://127.0.0.1:20001"}
  otlphttp/masked: {endpoint: "http://127.0.0.1:20002"}
service:
  pipelines:
    logs: {receivers: [otlp], exporters: [forward, otlphttp/all]}
    logs/masked: {receivers: [forward], processors: [attributes], exporters: [otlphttp/masked]}
