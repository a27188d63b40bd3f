receivers:
  otlp: {protocols: {http: {}}}
processors:
  groupbyattrs: {keys: [http.status_code, shop.country]}
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    logs: {receivers: [otlp], processors: [groupbyattrs], exporters: [otlphttp]}
    metrics: {receivers: [otlp], processors: [groupbyattrs], exporters: [otlphttp]}
    traces: {receivers: [otlp], processors: [groupbyattrs], exporters: [otlphttp]}
