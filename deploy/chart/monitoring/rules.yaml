# Alerts on Trefoil itself, for Prometheus or for Trefoil's own ruler. Each says what happens, what users notice, and what to do.
#
# Loki, Mimir and Tempo have metrics of the same names. Those of Trefoil come from a process with `loki_build_info` that was made by
# a Rust compiler. Alerts keep the labels that name the process: `cluster`, `namespace`, `pod`, `instance` and `trefoil_node`.
# What concerns a whole release or a tenant keeps the first two, so that there is one alert, and not one from each pod.
groups:
  - name: trefoil
    rules:
      - alert: TrefoilMissing
        # A release that was there within the last day, or any.
        expr: |
          group by (cluster, namespace) (last_over_time(loki_build_info{goversion=~"rustc.+"}[1d]))
            unless group by (cluster, namespace) (loki_build_info{goversion=~"rustc.+"})
            or on () absent(loki_build_info{goversion=~"rustc.+"})
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: No Trefoil process reports metrics{{ with $labels.namespace }} in {{ . }}{{ end }}.
          impact: Agents keep their data and try again. Queries fail.
          action: Look at the state and the log of the pods or of the service. After a release was deleted on purpose, this ends a day later.
      - alert: TrefoilRequestErrors
        expr: |
          sum by (cluster, namespace, pod, instance, trefoil_node, route) (
            rate(loki_request_duration_seconds_count{status_code=~"5.."}[5m])
              and on (job, instance) loki_build_info{goversion=~"rustc.+"}
          ) / sum by (cluster, namespace, pod, instance, trefoil_node, route) (rate(loki_request_duration_seconds_count[5m])) > 0.1
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: '{{ $value | humanizePercentage }} of the requests to {{ $labels.route }} fail.'
          impact: Pushes are delayed, or queries fail.
          action: The server's log has the reason of each failure.
      - alert: TrefoilPanic
        expr: |
          sum by (cluster, namespace, pod, instance, trefoil_node) (
            increase(loki_panic_total[10m]) and on (job, instance) loki_build_info{goversion=~"rustc.+"}
          ) > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: A request hit a bug in Trefoil.
          impact: That request failed. Other requests are not affected.
          action: Report the message of the panic from the server's log.
      - alert: TrefoilLinesRefused
        expr: |
          sum by (cluster, namespace, tenant, reason) (
            rate(loki_discarded_samples_total[5m]) and on (job, instance) loki_build_info{goversion=~"rustc.+"}
          ) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Log lines of tenant {{ $labels.tenant }} are rejected ({{ $labels.reason }}).
          impact: These lines are missing in queries.
          action: Raise the limit for the tenant, or correct the sender. The guide on rejected pushes explains each reason.
      - alert: TrefoilSamplesRefused
        expr: |
          sum by (cluster, namespace, user, reason) (
            rate(cortex_discarded_samples_total[5m]) and on (job, instance) loki_build_info{goversion=~"rustc.+"}
          ) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Samples of tenant {{ $labels.user }} are rejected ({{ $labels.reason }}).
          impact: Graphs and alerts on these metrics have gaps.
          action: Raise the limit for the tenant, or correct the sender. The guide on rejected pushes explains each reason.
      - alert: TrefoilSpansRefused
        expr: |
          sum by (cluster, namespace, tenant, reason) (
            rate(tempo_discarded_spans_total[5m]) and on (job, instance) loki_build_info{goversion=~"rustc.+"}
          ) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Spans of tenant {{ $labels.tenant }} are rejected ({{ $labels.reason }}).
          impact: These spans are missing in traces.
          action: Raise the limit for the tenant, or correct the sender. The guide on rejected pushes explains each reason.
      - alert: TrefoilLimitUsedUp
        expr: |
          sum by (cluster, namespace, signal, tenant, selector) (
            rate(trefoil_store_refused_streams_total{selector!=""}[5m])
          ) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.selector }} has used up the limit of tenant {{ $labels.tenant }} on {{ $labels.signal }}.'
          impact: Its new streams and series are rejected. Streams and series of other sources are accepted until the limit is exceeded by a fifth.
          action: Look for a label with high cardinality, such as an id. Correct the sender and delete that data, which frees the limit at once, or raise the limit.
      - alert: TrefoilObjectsRefused
        expr: sum by (cluster, namespace, tenant, kind, limit) (rate(trefoil_object_refusals_total{kind!="preview"}[5m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Objects of the kind {{ $labels.kind }} are rejected for tenant {{ $labels.tenant }}, by the limit {{ $labels.limit }}.'
          impact: The tenant's existing objects stay. New objects of this kind are not stored, and a rejected alert reaches nobody.
          action: Look for a rule or a script that makes too many, or raise the limit.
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
      - alert: TrefoilTaskPanic
        # The counter of a task that runs once begins with its first panic. An increase would not show that.
        expr: |
          sum by (cluster, namespace, pod, instance, trefoil_node, task) (
            increase(trefoil_task_panics_total[10m]) > 0
              or (trefoil_task_panics_total > 0 unless trefoil_task_panics_total offset 10m)
          )
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: The background task {{ $labels.task }} hit a bug in Trefoil.
          impact: The task has started again, or one piece of its work has failed. If it keeps failing, its work is not done.
          action: The server's log has the place of the bug. Please report it.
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
      - alert: TrefoilDiskFilling
        # A forecast needs a series that goes on, and has half an hour of samples.
        expr: |
          min by (cluster, namespace, pod, instance, trefoil_node) (
            trefoil_disk_free_bytes / trefoil_disk_size_bytes < 0.1
              or (
                predict_linear(trefoil_disk_free_bytes[1h], 4 * 3600) < 0
                  and trefoil_disk_free_bytes and trefoil_disk_free_bytes offset 30m
              )
          )
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A disk has less than a tenth of its space left, or will be full within four hours.
          impact: None yet. With a full disk pushes get status 503, and agents send them again later.
          action: Enlarge the volume, or keep less. With compactor.retention_free_space the oldest blocks on the disk make room.
      - alert: TrefoilLogDiskFull
        expr: sum by (cluster, namespace, pod, instance, trefoil_node, log) (increase(trefoil_wal_disk_full_failures_total[5m])) > 0
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: The disk of the write-ahead log is full.
          impact: Pushes get status 503, and agents send them again later.
          action: Enlarge the volume. Space is freed when data is flushed to the object store.
      - alert: TrefoilLogDamaged
        # Damage is found at the start, before the first value is read. An increase would not show it.
        expr: sum by (cluster, namespace, pod, instance, trefoil_node, log) (trefoil_wal_corruptions_total) > 0
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: The write-ahead log has a damaged part.
          impact: Data in the damaged part may be missing, unless another node has a copy.
          action: Check the disk of this node. The alert ends with the next start.
      - alert: TrefoilSlowDisk
        expr: |
          histogram_quantile(0.99,
            sum by (le, cluster, namespace, pod, instance, trefoil_node, log) (rate(trefoil_wal_sync_seconds_bucket[5m]))) > 0.5
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The p99 of syncs of the write-ahead log is {{ $value | humanizeDuration }}.
          impact: Pushes wait for the disk.
          action: Use a faster volume, or one that no other program writes to.
      - alert: TrefoilFlushFailing
        expr: max by (cluster, namespace, pod, instance, trefoil_node, signal) (trefoil_store_flush_failing_seconds) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Data cannot be flushed to the object store.
          impact: Nothing is lost, but the write-ahead log grows until the disk is full.
          action: '`trefoil status` has the cause. Check the address, the credentials and the state of the object store.'
      - alert: TrefoilObjectStoreErrors
        expr: |
          sum by (cluster, namespace, pod, instance, trefoil_node, operation) (
            rate(loki_objstore_bucket_operation_failures_total[5m])
              and on (job, instance) loki_build_info{goversion=~"rustc.+"}
          ) / sum by (cluster, namespace, pod, instance, trefoil_node, operation) (rate(loki_objstore_bucket_operations_total[5m])) > 0.05
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value | humanizePercentage }} of the requests "{{ $labels.operation }}" to the object store fail.'
          impact: Queries over older data are slow or fail.
          action: Check the credentials and the state of the object store.
      - alert: TrefoilObjectStoreUnavailable
        expr: min by (cluster, namespace) (trefoil_bucket_available) == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The object store does not answer.
          impact: Pushes, recent data and alerts still work. Older data cannot be queried, and rules, silences and dashboards cannot be changed.
          action: The server's log has the cause. Check the address, the credentials and the state of the object store.
      - alert: TrefoilObjectsPutBack
        # A process may put objects back as it starts, before its first scrape.
        expr: |
          sum by (cluster, namespace, kind) (
            increase(trefoil_bucket_repairs_total[1h]) > 0
              or (trefoil_bucket_repairs_total > 0 unless trefoil_bucket_repairs_total offset 1h == trefoil_bucket_repairs_total)
          )
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: 'The object store had lost objects of the kind {{ $labels.kind }}, and Trefoil has put them back.'
          impact: None from these objects. But whatever deleted them may also delete blocks, which no node can put back.
          action: Remove lifecycle rules that delete objects of the bucket, and set retention_period instead. The server's log names the objects.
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
      - alert: TrefoilKafkaBehind
        expr: max by (cluster, namespace, group, topic) (trefoil_kafka_lag_seconds and trefoil_kafka_lag_records > 0) > 300
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The group {{ $labels.group }} is {{ $value | humanizeDuration }} behind in the topic {{ $labels.topic }}.'
          impact: Queries and rules do not see new data. That data is lost when the retention of the topic runs out.
          action: The log says if a limit delays ingestion. Otherwise add servers, and partitions if there are not more than servers.
      - alert: TrefoilKafkaFailing
        expr: sum by (cluster, namespace, pod, instance, trefoil_node, group, cause) (rate(trefoil_kafka_errors_total[5m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The group {{ $labels.group }} keeps failing at the {{ $labels.cause }}.'
          impact: Some or all records wait in Kafka.
          action: The log names the reason, such as credentials, a partition without a leader, or a limit of the tenant.
      - alert: TrefoilKafkaRecordsLost
        # A process finds the loss as it starts, before its first scrape.
        expr: |
          sum by (cluster, namespace, group, topic) (
            increase(trefoil_kafka_lost_rows_total[1h]) > 0
              or (trefoil_kafka_lost_rows_total > 0 unless trefoil_kafka_lost_rows_total offset 1h == trefoil_kafka_lost_rows_total)
          )
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: 'Kafka has removed about {{ $value | humanize }} rows of the topic {{ $labels.topic }} before they were read.'
          impact: That data is lost.
          action: Raise the retention of the topic, and find out why the group was behind.
      - alert: TrefoilKafkaRecordsBroken
        expr: sum by (cluster, namespace, group, topic) (increase(trefoil_kafka_broken_records_total[15m])) > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: 'Records of the topic {{ $labels.topic }} cannot be decoded.'
          impact: Their data is not stored. Other records are not affected.
          action: The log names each record, the reason and a file with its content. Check `encoding` and the tenant.
