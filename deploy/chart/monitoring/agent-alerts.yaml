# Alerts on what the chart's agents and servers cannot collect or follow.
groups:
  - name: trefoil-collection
    rules:
      - alert: TrefoilMonitorLeftOut
        # Every agent reports the monitor. The alert has the monitor's namespace, so that it reaches the team that owns it.
        expr: |
          group by (cluster, kind, namespace, name) (label_replace(label_replace(label_join(
            trefoil_agent_source_failed{exported_job=~"serviceMonitor|podMonitor|probe|scrapeConfig"} == 1,
          "kind", "", "exported_job"), "namespace", "$1", "path", "([^/]+)/.+"), "name", "$1", "path", "(?:[^/]+/)?(.+)"))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The {{ $labels.kind }} {{ $labels.namespace }}/{{ $labels.name }} is left out.'
          impact: Its targets are not scraped, and TargetDown does not count them.
          action: The page Targets has the reason. If the monitor names a Secret, add its namespace to agent.operator.secretNamespaces.
      - alert: TrefoilSourceFailing
        expr: |
          count by (cluster, source) (label_join(
            trefoil_agent_source_failed{exported_job!~"serviceMonitor|podMonitor|probe|scrapeConfig"} == 1, "source", "", "exported_job"))
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'Agents cannot read {{ $value }} of the sources of the job {{ $labels.source }}.'
          impact: Their logs or metrics are missing.
          action: The series trefoil_agent_source_failed names the nodes, and `trefoil agent status` there has the reason.
      - alert: TrefoilKubernetesObjectsRejected
        expr: max by (cluster, namespace, kind) (trefoil_kubernetes_rejected_objects) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The server rejects {{ $value }} of the objects of the kind {{ $labels.kind }}.'
          impact: Their rules, routes or dashboards are not in effect.
          action: The server's log names each object with the reason. For a Secret, add its namespace to agent.operator.secretNamespaces.
