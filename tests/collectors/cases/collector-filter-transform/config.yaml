receivers:
  otlp: {protocols: {http: {}}}
processors:
  filter:
    logs: {log_record: [severity_number < SEVERITY_NUMBER_WARN]}
    metrics: {metric: [type == METRIC_DATA_TYPE_GAUGE]}
    traces: {span: ['attributes["http.route"] == "/health"']}
  transform:
    log_statements:
      - replace_pattern(log.body, "[0-9]{12}([0-9]{4})", "*$$1")
      - merge_maps(log.attributes, ParseJSON(log.body), "upsert")
    metric_statements:
      - set(datapoint.attributes["service"], resource.attributes["service.name"])
    trace_statements:
      - set(span.name, ConvertCase(span.name, "lower")) where span.kind == SPAN_KIND_CLIENT
      - truncate_all(span.attributes, 5)
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    logs: {receivers: [otlp], processors: [filter, transform], exporters: [otlphttp]}
    metrics: {receivers: [otlp], processors: [filter, transform], exporters: [otlphttp]}
    traces: {receivers: [otlp], processors: [filter, transform], exporters: [otlphttp]}
