title: Envoy
description: The statistics of Envoy's upstream clusters.
meanings:
  requests:
    - count: envoy_cluster_upstream_rq_xx{envoy_cluster_name!~"xds.grpc|xds_cluster|prometheus_stats|agent|sds-grpc"}
      source: proxy
      priority: -1
      failed: ['{envoy_response_code_class="5"}']
      duration: {histogram: envoy_cluster_upstream_rq_time, unit: milliseconds}
      service: [envoy_cluster_name]
      # Envoy Gateway names a cluster httproute/NAMESPACE/NAME/rule/0.
      service_pattern: '[a-z]+route/[^/]+/([^/]+)/.*'
