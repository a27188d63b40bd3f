name: shop
interval: 15s
rules:
  - alert: RequestsFail
    expr: >-
      sum by (service) (rate(http_requests_total{status=~"5.."}[2m]))
      / sum by (service) (rate(http_requests_total[2m])) > 0.05
    for: 30s
    labels: {severity: critical}
    annotations:
      summary: '{{ $labels.service }} fails in {{ $value | humanizePercentage }} of its requests in the last 2 minutes'
      trefoil_wait_for_cause: 'true'
  - alert: ErrorsInLogs
    expr: sum by (service_name) (rate({namespace="shop"} | detected_level="error" [2m])) > 0.1
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.service_name }} logs errors'
      trefoil_wait_for_cause: 'true'
  - alert: OrdersFail
    expr: sum by (service) (rate(http_requests_total{route="place order", status=~"5.."}[2m])) > 0
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: Orders fail
      trefoil_wait_for_cause: 'true'
