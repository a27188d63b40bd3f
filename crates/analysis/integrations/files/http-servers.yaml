title: HTTP servers
description: The metrics of requests and outgoing calls from OpenTelemetry's SDKs, Micrometer and Prometheus' client libraries.
meanings:
  requests:
    - count: http_server_request_duration_seconds_count
      priority: 4
      duration: {histogram: http_server_request_duration_seconds}
    - count: http_server_duration_milliseconds_count
      priority: 3
      duration: {histogram: http_server_duration_milliseconds}
    - count: http_server_requests_seconds_count
      priority: 2
      duration: {histogram: http_server_requests_seconds}
    - count: http_requests_total
      priority: 1
      duration: {histogram: http_request_duration_seconds}
    - count: http_request_duration_seconds_count
      duration: {histogram: http_request_duration_seconds}
  calls:
    - count: http_client_request_duration_seconds_count
      source: client
      priority: 1
      failed: ['{http_response_status_code=~"5.."}', '{http_response_status_code="", error_type!=""}']
      client_duration: {histogram: http_client_request_duration_seconds}
      server: [server_address]
    - count: http_client_duration_milliseconds_count
      source: client
      failed: ['{http_status_code=~"5..|"}']
      client_duration: {histogram: http_client_duration_milliseconds}
      server: [net_peer_name, http_host]
    - count: http_client_requests_seconds_count
      source: client
      failed: ['{status=~"5..|IO_ERROR|CLIENT_ERROR"}']
      client_duration: {histogram: http_client_requests_seconds}
      server: [client_name]
    - count: db_client_operation_duration_seconds_count
      source: client
      failed: ['{error_type!=""}']
      client_duration: {histogram: db_client_operation_duration_seconds}
      server: [db_namespace, db_system_name, server_address]
      database: '{db_system_name!=""}'
  statuses:
    - labels: [status_code, http_response_status_code, http_status, response_code, code, status]
      failed: 5[0-9x][0-9x]
      succeeded: 2[0-9x][0-9x]
    - labels: [outcome, result, status]
      failed: (?i)error|err|server_error|fail|failed|failure|timeout|exception
      succeeded: (?i)ok|success|successful|succeeded
    - labels: [success]
      failed: (?i)false
      succeeded: (?i)true
