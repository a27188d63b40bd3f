receivers:
  otlp: {protocols: {http: {endpoint: "127.0.0.1:4318"}}}
connectors:
  spanmetrics:
    metrics_flush_interval: 1s
    exclude_dimensions: [collector.instance.id]
    dimensions: [{name: http.route, default: none}, {name: host.name}]
    exemplars: {enabled: true}
  spanmetrics/delta:
    metrics_flush_interval: 1s
    namespace: shop
    aggregation_temporality: AGGREGATION_TEMPORALITY_DELTA
    exclude_dimensions: [collector.instance.id, span.name, span.kind, status.code]
    histogram: {unit: s, exponential: {max_size: 8}}
    events: {enabled: true, dimensions: [{name: exception.type}]}
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    traces: {receivers: [otlp], exporters: [spanmetrics, spanmetrics/delta]}
    metrics: {receivers: [spanmetrics, spanmetrics/delta], exporters: [otlphttp]}
