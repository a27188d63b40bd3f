receivers:
  prometheus:
    config:
      scrape_configs:
        - {job_name: shop, scrape_interval: 2s, metrics_path: /page, static_configs: [{targets: ["127.0.0.1:20000"]}]}
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001/api/v1/otlp"}
  prometheusremotewrite: {endpoint: "http://127.0.0.1:20002/api/v1/write"}
  prometheus: {endpoint: "127.0.0.1:8889"}
service:
  pipelines:
    metrics: {receivers: [prometheus], exporters: [otlphttp, prometheusremotewrite, prometheus]}
