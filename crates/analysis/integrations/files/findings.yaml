title: Findings
description: The incidents that the diagnosis lists under Now.
for_all_services: true
# The diagnosis judges by heuristics, which page nobody who has not asked for that.
only_by_name: true

alerts:
  - name: OngoingIncident
    title: The diagnosis finds an incident
    expr: trefoil_findings > 0
    for: 1m
    keep_firing_for: 5m
    severity: critical
    summary: '{{ $labels.summary }}'
    # The summary has current figures. As a label, it would begin a new alert at each evaluation.
    labels: {summary: ''}

tests:
  - name: A finding whose figures change is one alert
    interval: 1m
    input_series:
      - {series: 'trefoil_findings{service="cart", kind="errors", finding="1", summary="It fails in 9%."}', values: 1 stale}
      - {series: 'trefoil_findings{service="cart", kind="errors", finding="1", summary="It fails in 30%."}', values: _ 1}
    alert_rule_test:
      - eval_time: 1m
        alertname: OngoingIncident
        exp_alerts:
          - exp_labels: {severity: critical, service: cart, kind: errors, finding: '1'}
            exp_annotations: {summary: It fails in 30%.}
