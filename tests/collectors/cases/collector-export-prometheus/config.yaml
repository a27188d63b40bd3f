receivers:
  otlp: {protocols: {http: {endpoint: "127.0.0.1:4318"}}}
exporters:
  prometheus: {endpoint: "127.0.0.1:8889"}
  prometheus/named:
    endpoint: 127.0.0.1:8890
    namespace: my-app
    const_labels: {team: a}
    translation_strategy: UnderscoreEscapingWithoutSuffixes
    without_scope_info: true
    resource_to_telemetry_conversion: {enabled: true}
service:
  pipelines:
    metrics: {receivers: [otlp], exporters: [prometheus, prometheus/named]}
