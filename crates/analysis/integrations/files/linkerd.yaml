title: Linkerd
description: The metrics of Linkerd's proxies.
meanings:
  requests:
    - count: response_total{direction="inbound"}
      source: sidecar
      failed: ['{classification="failure"}']
      duration: {histogram: response_latency_ms}
      service: [deployment, statefulset, daemonset, app]
  calls:
    - count: response_total{direction="outbound"}
      source: sidecar
      failed: ['{classification="failure"}']
      client_duration: {histogram: response_latency_ms}
      client: [deployment, statefulset, daemonset, app]
      server: [dst_deployment, dst_statefulset, dst_daemonset, dst_service]
