receivers:
  prometheus:
    config:
      scrape_configs: [{job_name: shop, scrape_interval: 2s, static_configs: [{targets: ["127.0.0.1:20000"]}]}]
exporters:
  prometheusremotewrite: {endpoint: "http://127.0.0.1:20001/api/v1/write"}
service:
  pipelines:
    metrics: {receivers: [prometheus], exporters: [prometheusremotewrite]}
