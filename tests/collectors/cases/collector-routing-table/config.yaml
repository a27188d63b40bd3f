receivers:
  otlp: {protocols: {http: {endpoint: "127.0.0.1:4318"}}}
connectors:
  routing:
    default_pipelines: [logs/3]
    table:
      - {context: log, condition: severity_number >= SEVERITY_NUMBER_ERROR, action: copy, pipelines: [logs/1]}
      - {statement: 'delete_key(attributes, "team") where attributes["team"] == "a"', pipelines: [logs/2]}
      - {statement: 'route() where attributes["team"] == "b"', pipelines: [logs/1, logs/2]}
exporters:
  otlphttp/1: {endpoint: "http://127.0.0.1:20001"}
  otlphttp/2: {endpoint: "http://127.0.0.1:20002"}
  otlphttp/3: {endpoint: "http://127.0.0.1:20003"}
service:
  pipelines:
    logs: {receivers: [otlp], exporters: [routing]}
    logs/1: {receivers: [routing], exporters: [otlphttp/1]}
    logs/2: {receivers: [routing], exporters: [otlphttp/2]}
    logs/3: {receivers: [routing], exporters: [otlphttp/3]}
