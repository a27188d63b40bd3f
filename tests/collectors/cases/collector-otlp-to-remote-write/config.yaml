receivers:
  otlp: {protocols: {http: {}}}
exporters:
  prometheusremotewrite: {endpoint: "http://127.0.0.1:20001/api/v1/write"}
service:
  pipelines:
    metrics: {receivers: [otlp], exporters: [prometheusremotewrite]}
