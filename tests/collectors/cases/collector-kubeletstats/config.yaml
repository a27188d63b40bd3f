receivers:
  kubeletstats:
    auth_type: serviceAccount
    endpoint: 127.0.0.1:22000
    collection_interval: 1s
    metric_groups: [node, pod, container, volume]
    extra_metadata_labels: [container.id, k8s.volume.type]
    collect_all_network_interfaces: {node: true}
    node: node-1
    k8s_api_config: {auth_type: serviceAccount}
    metrics:
      container.uptime: {enabled: true}
      k8s.container.cpu.node.utilization: {enabled: true}
      k8s.container.cpu_limit_utilization: {enabled: true}
      k8s.container.cpu_request_utilization: {enabled: true}
      k8s.container.memory.node.utilization: {enabled: true}
      k8s.container.memory_limit_utilization: {enabled: true}
      k8s.container.memory_request_utilization: {enabled: true}
      k8s.node.uptime: {enabled: true}
      k8s.pod.cpu.node.utilization: {enabled: true}
      k8s.pod.cpu_limit_utilization: {enabled: true}
      k8s.pod.cpu_request_utilization: {enabled: true}
      k8s.pod.memory.node.utilization: {enabled: true}
      k8s.pod.memory_limit_utilization: {enabled: true}
      k8s.pod.memory_request_utilization: {enabled: true}
      k8s.pod.uptime: {enabled: true}
      k8s.pod.volume.usage: {enabled: true}
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    metrics: {receivers: [kubeletstats], exporters: [otlphttp]}
