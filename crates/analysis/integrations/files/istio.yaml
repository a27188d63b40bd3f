title: Istio
description: The standard metrics of Istio's sidecars and gateways.
meanings:
  requests:
    - count: istio_requests_total{reporter="destination"}
      source: sidecar
      # The code 0 means that no response was sent.
      failed: ['{response_code=~"5..|0"}', '{grpc_response_status=~"2|4|12|13|14|15"}']
      duration: {histogram: istio_request_duration_milliseconds}
      service: [destination_canonical_service, destination_workload, destination_service_name]
      namespace: [destination_workload_namespace, destination_service_namespace]
    # Only its clients count the requests of a destination without a sidecar.
    - count: istio_requests_total{reporter=~"source|waypoint"}
      source: proxy
      priority: 1
      failed: ['{response_code=~"5..|0"}', '{grpc_response_status=~"2|4|12|13|14|15"}']
      duration: {histogram: istio_request_duration_milliseconds}
      service: [destination_canonical_service, destination_workload, destination_service_name]
      namespace: [destination_workload_namespace, destination_service_namespace]
  calls:
    - count: istio_requests_total{reporter=~"source|waypoint"}
      source: sidecar
      priority: 1
      failed: ['{response_code=~"5..|0"}', '{grpc_response_status=~"2|4|12|13|14|15"}']
      client_duration: {histogram: istio_request_duration_milliseconds}
      client: [source_canonical_service, source_workload]
      server: [destination_canonical_service, destination_workload, destination_service_name]
