title: HTTP servers
description: The request metrics of OpenTelemetry's SDKs, Micrometer and Prometheus' client libraries.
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
