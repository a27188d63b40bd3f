title: Span metrics
description: The span metrics and service graphs of Trefoil, Tempo and the OpenTelemetry Collector.
meanings:
  requests:
    - count: traces_spanmetrics_calls_total{span_kind=~"SPAN_KIND_SERVER|SPAN_KIND_CONSUMER"}
      source: spans
      priority: 1
      duration: {histogram: traces_spanmetrics_latency, unit: seconds}
      operation: [span_name]
    - count: traces_span_metrics_calls_total{span_kind=~"SPAN_KIND_SERVER|SPAN_KIND_CONSUMER"}
      source: spans
      duration: {histogram: traces_span_metrics_duration_milliseconds}
      operation: [span_name]
  calls:
    - count: traces_service_graph_request_total
      source: spans
      failures: traces_service_graph_request_failed_total
      client_duration: {histogram: traces_service_graph_request_client_seconds}
      server_duration: {histogram: traces_service_graph_request_server_seconds}
      client: [client]
      server: [server]
      # Requests that begin a trace have this client.
      ignored: ['{client="user", connection_type="virtual_node"}']
      database: '{connection_type="database"}'
      queue: '{connection_type="messaging_system"}'
      unanswered: '{connection_type=~"database|virtual_node"}'
  statuses:
    - labels: [status_code]
      failed: STATUS_CODE_ERROR
      succeeded: STATUS_CODE_OK|STATUS_CODE_UNSET
