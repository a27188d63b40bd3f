title: Traefik
description: The metrics of Traefik's services.
meanings:
  requests:
    - count: traefik_service_requests_total
      source: proxy
      duration: {histogram: traefik_service_request_duration_seconds}
      service: [exported_service, service]
      service_pattern: (.+)@[a-z]+
