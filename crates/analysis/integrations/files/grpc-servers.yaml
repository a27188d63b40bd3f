title: gRPC servers
description: The metrics of go-grpc-middleware, of gRPC's own OpenTelemetry plugin and of OpenTelemetry's instrumentation.
meanings:
  requests:
    - count: grpc_server_handled_total
      duration: {histogram: grpc_server_handling_seconds}
    - count: grpc_server_call_duration_seconds_count
      priority: -1
      duration: {histogram: grpc_server_call_duration_seconds}
    - count: rpc_server_call_duration_seconds_count
      priority: -1
      duration: {histogram: rpc_server_call_duration_seconds}
    - count: rpc_server_duration_milliseconds_count
      priority: -1
      duration: {histogram: rpc_server_duration_milliseconds}
  # The other codes report a mistake of the client.
  statuses:
    - labels: [grpc_code, grpc_status, code, status, status_code]
      failed: Unknown|(?i:Deadline_?Exceeded|Unimplemented|Internal|Unavailable|Data_?Loss)
      succeeded: OK
    # Under its former name, the label has the numbers of the codes.
    - labels: [rpc_response_status_code]
      failed: 2|4|12|13|14|15|(?i:Unknown|Deadline_?Exceeded|Unimplemented|Internal|Unavailable|Data_?Loss)
      succeeded: 0|OK
