receivers:
  k8sobjects:
    objects: [{name: pods, namespaces: [default]}, {name: nodes, mode: pull}]
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    logs: {receivers: [k8sobjects], exporters: [otlphttp]}
