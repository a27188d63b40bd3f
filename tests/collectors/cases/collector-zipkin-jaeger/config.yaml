receivers:
  zipkin: {}
  jaeger: {protocols: {thrift_http: {}}}
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    traces: {receivers: [zipkin, jaeger], exporters: [otlphttp]}
