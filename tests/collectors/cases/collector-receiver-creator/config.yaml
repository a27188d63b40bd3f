extensions:
  k8s_observer: {node: node-1, observe_nodes: true}
receivers:
  receiver_creator:
    watch_observers: [k8s_observer]
    discovery:
      enabled: true
      default_annotations:
        io.opentelemetry.discovery.logs/enabled: "true"
        io.opentelemetry.discovery.logs/config: "start_at: beginning"
    resource_attributes:
      pod.container: {app: '`pod.labels["app"]`'}
    receivers:
      kubeletstats:
        rule: type == "k8s.node" && labels["kubernetes.io/hostname"] matches "^node"
        config: {auth_type: serviceAccount, endpoint: "`endpoint`:`kubelet_endpoint_port`"}
        resource_attributes: {address: "ip-`internal_ip`"}
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  extensions: [k8s_observer]
  pipelines:
    logs: {receivers: [receiver_creator], exporters: [otlphttp]}
    metrics: {receivers: [receiver_creator], exporters: [otlphttp]}
