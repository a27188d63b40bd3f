receivers:
  otlp: {protocols: {http: {endpoint: "127.0.0.1:4318"}}}
processors:
  filter/severity: {logs: {include: {severity_number: {min: WARN}}}}
  filter/all: {logs: {exclude: {match_type: strict, resource_attributes: [{key: team, value: a}, {key: env, value: prod}]}}}
  filter/either: {metrics: {exclude: {match_type: strict, metric_names: [x], resource_attributes: [{key: team, value: a}]}}}
exporters:
  otlphttp/1: {endpoint: "http://127.0.0.1:20001"}
  otlphttp/2: {endpoint: "http://127.0.0.1:20002"}
  otlphttp/3: {endpoint: "http://127.0.0.1:20003"}
service:
  pipelines:
    logs/1: {receivers: [otlp], processors: [filter/severity], exporters: [otlphttp/1]}
    logs/2: {receivers: [otlp], processors: [filter/all], exporters: [otlphttp/2]}
    metrics/3: {receivers: [otlp], processors: [filter/either], exporters: [otlphttp/3]}
