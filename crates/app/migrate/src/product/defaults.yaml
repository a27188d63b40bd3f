# Defaults of other products that differ from Trefoil's, in Trefoil's keys. `Defaults` says when each section applies.
# `alert_evidence` is 0 because no other product copies log lines into notifications.
loki:
  server:
    auth_enabled: true
    ruler: {alert_evidence: 0}
    limits_config:
      max_line_size: 256KB
      max_label_names_per_series: 15
      max_label_value_length: 2048
      max_structured_metadata_entries_count: 128
      reject_old_samples_max_age: 1w
mimir:
  file: {auth_enabled: true, server: {http_listen_port: 8080}, ruler: {prefer_promql: true}}
  server:
    ruler: {alert_evidence: 0}
    limits_config:
      query_timeout: 2m
      max_label_names_per_metric_series: 30
      max_label_names_per_info_series: 80
      max_label_value_length: 2048
      otel_prometheus_translation_enabled: true
      otel_created_timestamp_zero_ingestion_enabled: false
  # Mimir has no switch for retention, so the periods of single tenants always apply.
  migration: {compactor: {retention_enabled: true}}
tempo:
  file: {server: {http_listen_port: 3200}}
  server:
    ruler: {alert_evidence: 0}
    limits_config: {max_query_series: 0, ingestion_max_attribute_bytes: 2048, max_bytes_per_trace: 5000000}
  migration: {compactor: {retention_enabled: true}, limits_config: {block_retention: 14d, metrics_generator_processors: []}}
prometheus:
  server: {ruler: {alert_evidence: 0}}
  file:
    server: {http_listen_port: 9090, otlp_http_port: 0, otlp_grpc_port: 0}
    common: {path_prefix: data/trefoil}
    ruler: {prefer_promql: true}
    compactor: {retention_enabled: true}
    trefoil: {enable_admin_api: false}
    limits_config:
      max_global_series_per_user: 0
      max_label_names_per_metric_series: 1000
      max_label_names_per_info_series: 1000
      max_label_value_length: 1048576
      max_query_length: 0s
      otel_prometheus_translation_enabled: true
      otel_created_timestamp_zero_ingestion_enabled: false
      query_timeout: 2m
