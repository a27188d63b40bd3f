receivers:
  otlp: {protocols: {http: {endpoint: "127.0.0.1:4318"}}}
exporters:
  prometheusremotewrite: {endpoint: "http://127.0.0.1:20001/api/v1/write"}
  prometheusremotewrite/named:
    endpoint: http://127.0.0.1:20002/api/v1/write
    namespace: app
    external_labels: {team.name: a, zone: external}
    add_metric_suffixes: false
    disable_scope_info: true
    resource_to_telemetry_conversion: {enabled: true}
service:
  pipelines:
    metrics: {receivers: [otlp], exporters: [prometheusremotewrite, prometheusremotewrite/named]}
