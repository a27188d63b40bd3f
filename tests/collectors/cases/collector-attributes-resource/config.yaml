receivers:
  otlp: {protocols: {http: {}}}
processors:
  attributes:
    actions:
      - {key: user.email, action: extract, pattern: "@(?P<domain>.+)"}
      - {key: user.email, action: hash}
      - {key: password, action: delete}
      - {key: http.status_code, action: convert, converted_type: string}
      - {key: team, action: insert, value: 7}
  resource:
    attributes: [{key: app, from_attribute: service.name, action: upsert}]
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    logs: {receivers: [otlp], processors: [attributes, resource], exporters: [otlphttp]}
    metrics: {receivers: [otlp], processors: [attributes, resource], exporters: [otlphttp]}
    traces: {receivers: [otlp], processors: [attributes, resource], exporters: [otlphttp]}
