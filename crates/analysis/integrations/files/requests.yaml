title: Requests of all services
description: Failed and slow requests, as spans, request metrics or access logs report them.
for_all_services: true

alerts:
  - name: ServiceRequestsFailing
    title: Requests fail
    # A service has a series for each source that counts its requests. The worst one counts, so there is one alert.
    expr: |-
      max without (source) ((trefoil_service_failed_requests >= 5) / trefoil_service_requests) > $threshold
    threshold: {title: Failed share above, default: 0.05, unit: percentunit}
    # As long as the window of these metrics, so that the few seconds of a restart do not fire.
    for: 2m
    keep_firing_for: 3m
    severity: critical
    summary: '{{ $labels.service }} fails in {{ $value | humanizePercentage }} of its requests.'
    annotations: {trefoil_wait_for_cause: 'true'}
  - name: ServiceRequestsSlow
    title: Requests are slow
    # Requests that time out are slow too.
    expr: |-
      max without (source) (
        trefoil_service_mean_duration_seconds
          unless on (service, namespace, service_namespace, cluster, environment)
          ALERTS{alertname="ServiceRequestsFailing", alertstate="firing"}
      ) > $threshold
    threshold: {title: Mean duration above, default: 1, unit: s}
    for: 3m
    keep_firing_for: 3m
    severity: warning
    summary: The requests of {{ $labels.service }} take {{ $value | humanizeDuration }} on average.

tests:
  - name: A service fires once whatever its sources, and neither a burst nor a few failures fire
    interval: 1m
    input_series:
      - {series: 'trefoil_service_requests{service="cart", source="spans"}', values: 100x9}
      - {series: 'trefoil_service_failed_requests{service="cart", source="spans"}', values: 20x9}
      - {series: 'trefoil_service_requests{service="cart", source="proxy"}', values: 100x9}
      - {series: 'trefoil_service_failed_requests{service="cart", source="proxy"}', values: 50x9}
      - {series: 'trefoil_service_requests{service="restarted", source="logs"}', values: 100x9}
      - {series: 'trefoil_service_failed_requests{service="restarted", source="logs"}', values: 0 0 0 0 9 9 0x3}
      - {series: 'trefoil_service_requests{service="quiet", source="logs"}', values: 8x9}
      - {series: 'trefoil_service_failed_requests{service="quiet", source="logs"}', values: 1x9}
      - {series: 'trefoil_service_mean_duration_seconds{service="cart", source="spans"}', values: 30x9}
      - {series: 'trefoil_service_mean_duration_seconds{service="search", source="logs"}', values: 2x9}
      - {series: 'trefoil_service_mean_duration_seconds{service="quiet", source="logs"}', values: 0 0 9 9 9 0x4}
    alert_rule_test:
      - eval_time: 6m
        alertname: ServiceRequestsFailing
        exp_alerts:
          - exp_labels: {severity: critical, service: cart}
            exp_annotations: {summary: cart fails in 50% of its requests.}
      - eval_time: 6m
        alertname: ServiceRequestsSlow
        exp_alerts:
          - exp_labels: {severity: warning, service: search}
            exp_annotations: {summary: The requests of search take 2s on average.}
