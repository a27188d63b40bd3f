receivers:
  otlp: {protocols: {http: {endpoint: "127.0.0.1:4318"}}}
connectors:
  servicegraph:
    metrics_flush_interval: 1s
    latency_histogram_buckets: [250ms, 500ms]
    dimensions: [http.method]
    virtual_node_extra_label: true
    store: {ttl: 1s}
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    traces: {receivers: [otlp], exporters: [servicegraph]}
    metrics: {receivers: [servicegraph], exporters: [otlphttp]}
