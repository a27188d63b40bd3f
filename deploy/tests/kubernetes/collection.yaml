# Tests of the alerts on targets, monitors and sources, for `trefoil rules test`.
rule_files: [../../chart/monitoring/general-alerts.yaml, ../../chart/monitoring/agent-alerts.yaml]
evaluation_interval: 1m
tests:
  - name: all is well for twenty minutes, and then each cause gives one alert
    interval: 1m
    input_series:
      - {series: 'up{job="cart", namespace="shop", instance="a"}', values: 1x40}
      - {series: 'up{job="cart", namespace="shop", instance="b"}', values: 1x20 0x20}
      - {series: 'trefoil_agent_source_failed{node="a", exported_job="podMonitor", path="shop/cart"}', values: 0x20 1x20}
      - {series: 'trefoil_agent_source_failed{node="b", exported_job="podMonitor", path="shop/cart"}', values: 0x20 1x20}
      - {series: 'trefoil_agent_source_failed{node="a", exported_job="pods", path="/var/log/pods/a/0.log"}', values: 0x20 1x20}
      - {series: 'trefoil_kubernetes_rejected_objects{kind="PrometheusRule"}', values: 0x20 2x20}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="Watchdog", alertstate="firing", severity="none"}', value: 1}
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing", severity="warning"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="TargetDown", job="cart", namespace="shop"}', value: 1}
          - {labels: '{alertname="TrefoilMonitorLeftOut", kind="podMonitor", namespace="shop", name="cart"}', value: 1}
          - {labels: '{alertname="TrefoilSourceFailing", source="pods"}', value: 1}
          - {labels: '{alertname="TrefoilKubernetesObjectsRejected", kind="PrometheusRule"}', value: 1}
