# Rules that built-in alerts have replaced, as they were shipped. Users keep copies of them, so they must go on working.
groups:
  - name: earlier
    rules:
      - alert: TrefoilLimitsNotLoaded
        expr: |
          min by (cluster, namespace, pod, instance, trefoil_node) (
            loki_runtime_config_last_reload_successful and on (job, instance) loki_build_info{goversion=~"rustc.+"}
          ) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The file with the limits of single tenants cannot be read, or is not valid.
          impact: The limits before stay in force, but a process that starts again ends at once.
          action: The server's log names the mistake. Correct the file in runtime_config.file, in the chart `runtimeConfig`.
      - alert: TrefoilClockBehind
        expr: max by (cluster, namespace, pod, instance, trefoil_node) (trefoil_clock_behind_seconds) > 60
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The clock of the server is {{ $value | humanizeDuration }} behind those of the senders.
          impact: Data is stored with the timestamps of its senders. Queries and rules miss the newest data.
          action: Correct the clock of the node, for example with chrony. If it is right, correct those of the senders.
      - alert: TrefoilClockUnconfirmed
        # The time service, the object store or other nodes settle most doubts within minutes.
        expr: max by (cluster, namespace, pod, instance, trefoil_node) (trefoil_clock_unconfirmed_seconds) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The clock of the server is {{ $value | humanizeDuration }} ahead of the confirmed time.
          impact: Retention and delete requests lag by that much, so storage grows.
          action: '`trefoil cluster status` shows the time and the cause. If the clock is wrong, correct it. If it is right, run `trefoil cluster confirm-time`.'
      - alert: TrefoilFlushFailing
        expr: max by (cluster, namespace, pod, instance, trefoil_node, signal) (trefoil_store_flush_failing_seconds) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Data cannot be flushed to the object store.
          impact: Nothing is lost, but the write-ahead log grows until the disk is full.
          action: '`trefoil status` has the cause. Check the address, the credentials and the state of the object store.'
      - alert: TrefoilObjectStoreUnavailable
        expr: min by (cluster, namespace) (trefoil_bucket_available) == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The object store does not answer.
          impact: Pushes, recent data and alerts still work. Older data cannot be queried, and rules, silences and dashboards cannot be changed.
          action: The server's log has the cause. Check the address, the credentials and the state of the object store.
      - alert: TrefoilRulesFrozen
        expr: sum by (cluster, namespace, user) (trefoil_rule_group_frozen_rules) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'Rules of tenant {{ $labels.user }} are frozen, because data that they read may be missing.'
          impact: Their alerts neither fire nor resolve, and they record nothing.
          action: '`lastError` in /prometheus/api/v1/rules has the reason. Bring back the nodes or the object store. If a disk is lost for good, `trefoil cluster confirm-loss NODE` lets the rules resume.'
      - alert: TrefoilNodeAway
        # A process of the last week that Prometheus still scrapes, or a pod that Kubernetes still wants, as kube-state-metrics tells.
        # Where neither is known, the other nodes miss it until it is replaced or forgotten; `trefoil_problems` has its name.
        expr: |
          group by (cluster, namespace, pod) (
            last_over_time(loki_build_info{goversion=~"rustc.+", pod!=""}[1w])
              and on (namespace, pod) (up{pod!=""} == 0 or kube_pod_status_ready{condition="true"} == 0)
          )
          or group by (cluster, namespace, instance, trefoil_node) (
            last_over_time(loki_build_info{goversion=~"rustc.+", pod=""}[1w]) and on (job, instance, trefoil_node) up == 0
          )
          or on (cluster, namespace) group by (cluster, namespace) (
            loki_ring_members{state="UNHEALTHY"} > 0 and on (job, instance) loki_build_info{goversion=~"rustc.+"}
          )
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with or $labels.pod $labels.trefoil_node $labels.instance }}{{ . }}{{ else -}}
            {{ $missing := printf "trefoil_problems{alert='TrefoilNodeMissing', cluster='%s', namespace='%s'}" $labels.cluster $labels.namespace -}}
            {{ range $at, $one := printf "group by (node) (%s)" $missing | query }}{{ if $at }}, {{ end }}{{ $one.Labels.node }}{{ else }}A node{{ end -}}
            {{ end }} does not answer.
          impact: Other nodes take over its work. The failure of further nodes may reject pushes and hide new data.
          action: Start it again or replace it. The page /ring names the nodes. If it is not needed any more, remove the pod or the target of Prometheus.
      - alert: TrefoilNodeUnfit
        expr: max by (cluster, namespace, pod, instance, trefoil_node, cause) (trefoil_node_unfit) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.pod $labels.trefoil_node $labels.instance }} is unfit because of its {{ $labels.cause }}.'
          impact: Other nodes do its work. If none has its role, it may answer with a wrong time or with outdated tokens and silences.
          action: '`trefoil cluster status` has the reason. Correct the time of its host, or its credentials and its connection to the object store.'
      - alert: TrefoilRowsAtRisk
        # Nodes that leave, return or start make up for missing copies within a minute or two.
        expr: min by (cluster, namespace) (trefoil_cluster_healthy) == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Some acknowledged data is missing, or is not flushed yet and has too few replicas.
          impact: Queries over missing data are incomplete. With too few replicas, the loss of one more node may lose data, and upgrades and drains of nodes wait.
          action: '`trefoil cluster status` says what is missing. Bring back nodes that are down, with their disks, and check that the object store takes blocks. If a disk is lost for good, `trefoil cluster confirm-loss NODE` accepts it; for blocks, restore a backup or add `--all`.'
      - alert: TrefoilCopiesMissing
        expr: max by (cluster, namespace, pod, instance, trefoil_node) (trefoil_copies_missing_records) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} records are in fewer write-ahead logs than they should be.'
          impact: Data may be lost if a disk fails before the flush.
          action: Check the connections between the nodes, and their disks.
