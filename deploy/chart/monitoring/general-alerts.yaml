# Alerts with the names and labels that routes written for kube-prometheus-stack expect.
groups:
  - name: general
    rules:
      - alert: TargetDown
        expr: 100 * (1 - avg by (cluster, namespace, job, service) (up)) > 10
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ printf "%.0f" $value }}% of the targets of the job {{ $labels.job }} are down.'
          impact: Their metrics are missing, and alerts on these metrics cannot fire.
          action: The page Targets and /api/v1/targets show the last error of each target.
      - alert: Watchdog
        expr: vector(1)
        labels: {severity: none}
        annotations:
          summary: This alert always fires, to show that rules are evaluated and notifications are sent.
          impact: None while it fires.
          action: Route it to a dead man's switch, which notifies you when the alert stops arriving.
