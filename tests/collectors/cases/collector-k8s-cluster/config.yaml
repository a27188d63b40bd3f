receivers:
  k8s_cluster:
    collection_interval: 1s
    node_conditions_to_report: [Ready, PIDPressure]
    allocatable_types_to_report: [cpu, memory, ephemeral-storage, pods, hugepages-2Mi, storage]
    metrics:
      k8s.container.status.reason: {enabled: true}
      k8s.container.status.state: {enabled: true}
      k8s.node.condition: {enabled: true}
      k8s.pod.status_reason: {enabled: true}
    resource_attributes:
      container.runtime: {enabled: true}
      container.runtime.version: {enabled: true}
      k8s.container.status.last_terminated_reason: {enabled: true}
      k8s.hpa.scaletargetref.apiversion: {enabled: true}
      k8s.hpa.scaletargetref.kind: {enabled: true}
      k8s.hpa.scaletargetref.name: {enabled: true}
      k8s.kubelet.version: {enabled: true}
      k8s.pod.qos_class: {enabled: true}
      os.description: {enabled: true}
      os.type: {enabled: true}
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    metrics: {receivers: [k8s_cluster], exporters: [otlphttp]}
