title: HAProxy
description: The metrics of HAProxy's backends, from its built-in exporter or from haproxy_exporter.
meanings:
  requests:
    - count: haproxy_backend_http_responses_total
      source: proxy
      service: [proxy, backend]
  measures:
    - {kind: availability, title: HAProxy backend, subject: object, service: [proxy], instance: [instance], metric: 'haproxy_backend_status{state="UP"}'}
    - {kind: availability, title: HAProxy backend, subject: object, service: [backend], instance: [instance], metric: haproxy_backend_up}
    - {kind: faults, title: servers that fail HAProxy's checks, subject: object, service: [proxy], instance: [server], metric: 'haproxy_server_status{state="DOWN"}'}
