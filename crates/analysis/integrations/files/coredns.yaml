title: CoreDNS
description: The metrics of CoreDNS' prometheus plugin.
meanings:
  requests:
    - count: coredns_dns_responses_total
      failed: ['{rcode=~"SERVFAIL|REFUSED"}']
      duration: {histogram: coredns_dns_request_duration_seconds}
  measures:
    - {kind: errors, title: failed health checks of all upstream DNS servers, subject: process, product: dns, metric: coredns_forward_healthcheck_broken_total}
    - {kind: errors, title: panics, subject: process, product: dns, metric: coredns_panics_total}
