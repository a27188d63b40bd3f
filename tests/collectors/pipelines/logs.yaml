receivers:
  filelog:
    include: [/var/log/pods/*/*/*.log]
    start_at: beginning
    include_file_path: true
    operators: [{type: container}, {type: json_parser, severity: {parse_from: attributes.level}}]
processors:
  k8sattributes:
    pod_association: [{sources: [{from: resource_attribute, name: k8s.pod.uid}]}]
  batch: {}
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    logs: {receivers: [filelog], processors: [k8sattributes, batch], exporters: [otlphttp]}
