title: Caddy
description: The HTTP metrics of Caddy.
meanings:
  requests:
    # Each handler counts the requests that pass through it. The metrics do not name the upstream.
    - count: caddy_http_request_duration_seconds_count
      duration: {histogram: caddy_http_request_duration_seconds}
      operation: [handler]
  measures:
    - {kind: availability, title: Caddy upstream, subject: object, service: [upstream], instance: [instance], service_pattern: '([a-zA-Z][^:]*):[0-9]+', metric: caddy_reverse_proxy_upstreams_healthy}
