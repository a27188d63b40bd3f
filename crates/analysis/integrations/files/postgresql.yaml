title: PostgreSQL
description: PostgreSQL servers, as postgres_exporter reports them with its default collectors.
recognised_by: [pg_up, 'up{instance=~".+:9187"}']

dashboard:
  variables:
    - {label: instance, title: Instance}
  panels:
    - title: Reachable
      description: Whether the exporter can connect. At 0 %, the server is down or rejects the exporter's login, or the exporter itself does not answer. The line ends a day after the last answer of the exporter.
      width: 6
      unit: percentunit
      worst: min
      current: {title: Status, of: up}
      queries:
        - expr: |-
            min by (instance) (pg_up{instance=~"$instance"}
              or (up{instance=~"$instance"} == 0 and on (job, instance) last_over_time(pg_up{instance=~"$instance"}[1d])))
          legend: "{{instance}}"
      when_empty: No postgres_exporter was scraped in this time range.
    - title: Connections used
      description: The share of max_connections in use. Clients are rejected shortly before 100 %, because a few connections are reserved for superusers.
      width: 6
      unit: percentunit
      worst: max
      alert: PostgreSQLConnectionsNearLimit
      current: {title: Highest connection usage, of: max}
      queries:
        - expr: |-
            sum by (instance) (pg_stat_database_numbackends{instance=~"$instance"})
            / sum by (instance) (pg_settings_max_connections{instance=~"$instance"})
          legend: "{{instance}}"
      when_empty: This panel needs the collector stat_database of postgres_exporter, and its settings metrics (no --disable-settings-metrics).
    - title: Transactions per second
      description: If commits fall while sessions pile up, the database is blocked. If both fall, the clients have stopped. Failed statements appear as rollbacks.
      width: 12
      unit: short
      worst: max
      current: {title: Commits/s, of: sum}
      queries:
        - expr: sum(rate(pg_stat_database_xact_commit{instance=~"$instance"}[$__rate_interval]))
          legend: committed
        - expr: sum(rate(pg_stat_database_xact_rollback{instance=~"$instance"}[$__rate_interval]))
          legend: rolled back
      when_empty: This panel needs the collector stat_database of postgres_exporter.
    - title: Busy sessions
      description: Sessions that run a statement or hold a transaction open. Current exporters show those that wait for a lock separately; older ones count them as active.
      unit: short
      stacked: true
      queries:
        - expr: |-
            sum by (state) (label_replace(
              pg_stat_activity_count{instance=~"$instance", state=~"active|idle in transaction"},
              "state", "waiting for a lock", "wait_event_type", "Lock"))
          legend: "{{state}}"
      when_empty: This panel needs the pg_stat_activity metrics of postgres_exporter (no --disable-default-metrics), and the role pg_monitor for its user.
    - title: Oldest open transaction
      description: A line that climbs steadily is one transaction that does not end. It keeps its locks and holds back vacuum. Look for the oldest xact_start in pg_stat_activity.
      unit: s
      worst: max
      queries:
        - expr: max by (instance) (pg_stat_activity_max_tx_duration{instance=~"$instance", backend_type!="autovacuum worker"})
          legend: "{{instance}}"
      when_empty: This panel needs the pg_stat_activity metrics of postgres_exporter (no --disable-default-metrics), and the role pg_monitor for its user.
    - title: Replication lag
      description: The WAL that the slowest connected replica has not yet replayed, shown for its primary. A line that ends means that no replica is connected.
      unit: bytes
      worst: max
      alert: PostgreSQLReplicaBehind
      queries:
        - expr: max by (instance) (pg_stat_replication_pg_wal_lsn_diff{instance=~"$instance"})
          legend: "{{instance}}"
      when_empty: No replica is connected to these servers, or the user of postgres_exporter lacks the role pg_monitor.
    - title: Rows per second
      description: If far more rows are scanned while transactions stay level, a query has lost its index or got a worse plan.
      width: 6
      unit: short
      worst: max
      queries:
        - expr: sum(rate(pg_stat_database_tup_returned{instance=~"$instance"}[$__rate_interval]))
          legend: scanned
        - expr: |-
            sum(rate(pg_stat_database_tup_inserted{instance=~"$instance"}[$__rate_interval])
              + rate(pg_stat_database_tup_updated{instance=~"$instance"}[$__rate_interval])
              + rate(pg_stat_database_tup_deleted{instance=~"$instance"}[$__rate_interval]))
          legend: written
      when_empty: This panel needs the collector stat_database of postgres_exporter.
    - title: Reads and temporary files
      description: Reads that missed shared_buffers, counted as blocks of 8 KiB, and temporary files of sorts and joins that exceeded work_mem.
      width: 6
      unit: Bps
      worst: max
      queries:
        - expr: sum(rate(pg_stat_database_blks_read{instance=~"$instance"}[$__rate_interval])) * 8192
          legend: uncached reads
        - expr: sum(rate(pg_stat_database_temp_bytes{instance=~"$instance"}[$__rate_interval]))
          legend: temporary files
      when_empty: This panel needs the collector stat_database of postgres_exporter.
    - title: Deadlocks and conflicts per minute
      description: Statements that PostgreSQL cancelled to end a deadlock, or on a replica because they conflicted with replay. The server's log names them.
      width: 6
      unit: short
      worst: max
      queries:
        - expr: sum(rate(pg_stat_database_deadlocks{instance=~"$instance"}[$__rate_interval])) * 60
          legend: deadlocks
        - expr: sum(rate(pg_stat_database_conflicts{instance=~"$instance"}[$__rate_interval])) * 60
          legend: replay conflicts
      when_empty: This panel needs the collector stat_database of postgres_exporter.
    - title: Database size
      description: Tables and indexes, without the WAL. If the disk fills while these lines stay level, check WAL archiving and replication slots.
      width: 6
      unit: bytes
      worst: max
      current: {title: Largest database, of: max}
      queries:
        - expr: max by (datname) (pg_database_size_bytes{instance=~"$instance", datname!~"template[01]"})
          legend: "{{datname}}"
      when_empty: This panel needs the collector database of postgres_exporter 0.11 or later.

alerts:
  - name: PostgreSQLDown
    title: PostgreSQL is unreachable
    # When a host fails, its exporter fails too and pg_up disappears. After a day, only the alert's own series identifies the target.
    expr: |-
      pg_up == 0 or (up == 0 and on (job, instance) (
        last_over_time(pg_up[1d]) or last_over_time(ALERTS{alertname="PostgreSQLDown", alertstate="firing"}[1d])
      ))
    for: 2m
    severity: critical
    summary: PostgreSQL at {{ $labels.instance }} is unreachable.
    description: &down The exporter cannot connect to the server, or does not answer itself. Check that both run, and read the end of the server's log.
  - name: PostgreSQLConnectionsNearLimit
    title: PostgreSQL is running out of connections
    expr: |-
      sum without (datid, datname, server) (pg_stat_database_numbackends)
      / sum without (server) (
        pg_settings_max_connections - pg_settings_superuser_reserved_connections or pg_settings_max_connections
      ) > $threshold
    threshold: {title: Usage above, default: 0.85, unit: percentunit}
    for: 5m
    severity: warning
    summary: PostgreSQL at {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its connections.
    description: &connections New clients are rejected at max_connections minus superuser_reserved_connections. Group pg_stat_activity by usename, client_addr and state to see who holds them.
    covered_by: [pg_stat_activity_count]
  - name: PostgreSQLIdleTransaction
    title: A PostgreSQL transaction was left open
    expr: |-
      max without (state, usename, application_name, backend_type, wait_event_type, wait_event, server) (
        pg_stat_activity_max_tx_duration{state="idle in transaction"}
      ) > $threshold
    threshold: {title: Open for longer than, default: 600, unit: s}
    for: 5m
    severity: warning
    summary: An idle transaction in the database {{ $labels.datname }} at {{ $labels.instance }} has been open for {{ $value | humanizeDuration }}.
    description: &idle It keeps its locks and holds back vacuum. Find the session in pg_stat_activity; pg_terminate_backend ends it and rolls back its changes.
  - name: PostgreSQLReplicaBehind
    title: A PostgreSQL replica is falling behind
    # Bytes, because the time since the last replay also grows while the primary is idle.
    expr: max without (slot_name, state, server) (pg_stat_replication_pg_wal_lsn_diff) > $threshold
    threshold: {title: WAL to replay above, default: 268435456, unit: bytes}
    for: 10m
    severity: warning
    summary: The replica at {{ $labels.client_addr }} is {{ $value | humanize1024 }}B of WAL behind PostgreSQL at {{ $labels.instance }}.
    description: &behind Queries on the replica return old data. Check its disk, its network, and whether a long query or pg_wal_replay_pause holds up replay.
    covered_by: [pg_replication_lag_seconds]
  - name: PostgreSQLReplicaDisconnected
    title: A PostgreSQL replica is disconnected
    # Replicas are counted, because a replica can return with another address.
    expr: |-
      max_over_time(
        count without (application_name, client_addr, pid, slot_name, state, server) (
          pg_stat_replication_pg_wal_lsn_diff{application_name!="pg_basebackup"}
        )[1d:5m]
      ) > (
        count without (application_name, client_addr, pid, slot_name, state, server) (
          pg_stat_replication_pg_wal_lsn_diff{application_name!="pg_basebackup"}
        ) or 0 * (pg_up == 1)
      )
    for: 10m
    severity: warning
    summary: PostgreSQL at {{ $labels.instance }} has fewer replicas than the {{ $value }} that it had in the last day.
    description: &disconnected A failover to the missing replica would lose data. Read its log. This alert ends after a day, so silence it if you removed the replica.
  - name: PostgreSQLArchivingFails
    title: PostgreSQL cannot archive its WAL
    expr: increase(pg_stat_archiver_failed_count[5m]) > 0 unless increase(pg_stat_archiver_archived_count[5m]) > 0
    for: 5m
    severity: warning
    summary: PostgreSQL at {{ $labels.instance }} cannot archive its WAL.
    description: &archiving Backups lack the newest changes, and pg_wal grows until the disk is full. The server's log has the error of archive_command.
  - name: PostgreSQLWALPilesUp
    title: PostgreSQL cannot remove its old WAL
    # If the shell cannot run archive_command, the archiver exits without counting a failure. Only the WAL that waits shows it.
    expr: |-
      pg_wal_size_bytes > ignoring (server) (
        2 * pg_settings_max_wal_size_bytes + pg_settings_wal_keep_size_bytes
      )
    for: 15m
    severity: warning
    summary: PostgreSQL at {{ $labels.instance }} keeps {{ $value | humanize1024 }}B of WAL, far more than max_wal_size.
    description: &wal Either archive_command cannot be run, which only the server's log shows, or a slot in pg_replication_slots is not read. The WAL grows until the disk is full.
  - name: PostgreSQLExporterNeverAnswered
    title: A PostgreSQL exporter has never answered
    # Only the exporter's default port, or a job whose other targets are all such exporters, tells what the target is. So this only warns.
    expr: |-
      (up{instance=~".+:9187"} == 0 or (up == 0 and on (job) pg_up unless on (job) (up == 1 unless on (job, instance) pg_up)))
      unless on (job, instance) (max_over_time(up[1d]) == 1 or ALERTS{alertname="PostgreSQLDown"})
    for: 5m
    severity: warning
    summary: The target {{ $labels.instance }} has answered no scrape in the last day.
    description: &silent If it is an exporter of PostgreSQL, no alert watches that server. Check the target's address, and read the error of its scrape.

meanings:
  measures:
    - {kind: availability, title: PostgreSQL, subject: process, product: postgresql, metric: pg_up}
    - {kind: saturation, title: connections, subject: process, product: postgresql, metric: pg_stat_activity_count, share_of: pg_settings_max_connections}
    - {kind: saturation, title: connections, subject: process, product: postgresql, priority: -1, metric: pg_stat_database_numbackends, share_of: pg_settings_max_connections}
    - {kind: faults, title: sessions that wait for a lock, subject: process, product: postgresql, metric: 'pg_stat_activity_count{wait_event_type="Lock"}'}
    - {kind: faults, title: exclusive locks on tables, subject: process, product: postgresql, metric: 'pg_locks_count{mode="accessexclusivelock"}'}
    - {kind: errors, title: deadlocks, subject: process, product: postgresql, metric: pg_stat_database_deadlocks}

tests:
  - name: A server or its exporter is down, but other targets do not count
    interval: 1m
    input_series:
      - {series: 'pg_up{job="db", instance="stopped"}', values: 1 0x10}
      - {series: 'pg_up{job="db", instance="restarted"}', values: 1 1 1 1 0 0 1x5}
      - {series: 'pg_up{job="db", instance="lost"}', values: 1 stale}
      - {series: 'up{job="db", instance="lost"}', values: 1 0x10}
      - {series: 'up{job="other", instance="other"}', values: "0x11"}
    alert_rule_test:
      - eval_time: 5m
        alertname: PostgreSQLDown
        exp_alerts:
          - exp_labels: {severity: critical, job: db, instance: stopped}
            exp_annotations: {summary: PostgreSQL at stopped is unreachable., description: *down}
          - exp_labels: {severity: critical, job: db, instance: lost}
            exp_annotations: {summary: PostgreSQL at lost is unreachable., description: *down}
  - name: Connections of all databases add up, although only the setting has the label server
    interval: 1m
    input_series:
      - {series: 'pg_stat_database_numbackends{instance="full", datid="5", datname="shop"}', values: 50x10}
      - {series: 'pg_stat_database_numbackends{instance="full", datid="6", datname="mail"}', values: 40x10}
      - {series: 'pg_settings_max_connections{instance="full", server="db:5432"}', values: 100x10}
      - {series: 'pg_stat_database_numbackends{instance="fine", datid="5", datname="shop"}', values: 90x10}
      - {series: 'pg_settings_max_connections{instance="fine", server="db:5432"}', values: 200x10}
    alert_rule_test:
      - eval_time: 6m
        alertname: PostgreSQLConnectionsNearLimit
        exp_alerts:
          - exp_labels: {severity: warning, instance: full}
            exp_annotations: {summary: PostgreSQL at full uses 90% of its connections., description: *connections}
  - name: An idle transaction fires, and a long statement does not
    interval: 1m
    input_series:
      - {series: 'pg_stat_activity_max_tx_duration{instance="db", datname="shop", state="idle in transaction", usename="app"}', values: 0+60x20}
      - {series: 'pg_stat_activity_max_tx_duration{instance="db", datname="reports", state="active", usename="app"}', values: 0+60x20}
    alert_rule_test:
      - eval_time: 17m
        alertname: PostgreSQLIdleTransaction
        exp_alerts:
          - exp_labels: {severity: warning, instance: db, datname: shop}
            exp_annotations: {summary: An idle transaction in the database shop at db has been open for 17m 0s., description: *idle}
  - name: A replica that stays behind fires, and one that catches up does not
    interval: 1m
    input_series:
      - {series: 'pg_stat_replication_pg_wal_lsn_diff{instance="db", client_addr="192.0.2.1", state="streaming"}', values: 536870912x12}
      - {series: 'pg_stat_replication_pg_wal_lsn_diff{instance="db", client_addr="192.0.2.2", state="streaming"}', values: 536870912x5 0x6}
    alert_rule_test:
      - eval_time: 11m
        alertname: PostgreSQLReplicaBehind
        exp_alerts:
          - exp_labels: {severity: warning, instance: db, client_addr: 192.0.2.1}
            exp_annotations: {summary: The replica at 192.0.2.1 is 512MiB of WAL behind PostgreSQL at db., description: *behind}
  - name: Archiving that succeeds on a retry does not fire
    interval: 1m
    input_series:
      - {series: 'pg_stat_archiver_failed_count{instance="stuck"}', values: 0+3x10}
      - {series: 'pg_stat_archiver_archived_count{instance="stuck"}', values: 7x10}
      - {series: 'pg_stat_archiver_failed_count{instance="retrying"}', values: 0+1x10}
      - {series: 'pg_stat_archiver_archived_count{instance="retrying"}', values: 7+1x10}
    alert_rule_test:
      - eval_time: 8m
        alertname: PostgreSQLArchivingFails
        exp_alerts:
          - exp_labels: {severity: warning, instance: stuck}
            exp_annotations: {summary: PostgreSQL at stuck cannot archive its WAL., description: *archiving}
  - name: An earlier alert identifies an exporter that is down, until it answers or is removed
    interval: 1m
    input_series:
      - {series: 'ALERTS{alertname="PostgreSQLDown", alertstate="firing", job="db", instance="lost"}', values: 1 stale}
      - {series: 'ALERTS{alertname="PostgreSQLDown", alertstate="firing", job="db", instance="removed"}', values: 1 stale}
      - {series: 'up{job="db", instance="lost"}', values: 0 0 0 0 1}
      - {series: 'up{job="db", instance="removed"}', values: 0 0 0 stale}
    alert_rule_test:
      - eval_time: 3m
        alertname: PostgreSQLDown
        exp_alerts:
          - exp_labels: {severity: critical, job: db, instance: lost}
            exp_annotations: {summary: PostgreSQL at lost is unreachable., description: *down}
      - {eval_time: 4m, alertname: PostgreSQLDown, exp_alerts: []}
  - name: Connections that are reserved for superusers do not count as free
    interval: 1m
    input_series:
      - {series: 'pg_stat_database_numbackends{instance="small", datid="5", datname="shop"}', values: 17x10}
      - {series: 'pg_settings_max_connections{instance="small", server="db:5432"}', values: 20x10}
      - {series: 'pg_settings_superuser_reserved_connections{instance="small", server="db:5432"}', values: 3x10}
    alert_rule_test:
      - eval_time: 6m
        alertname: PostgreSQLConnectionsNearLimit
        exp_alerts:
          - exp_labels: {severity: warning, instance: small}
            exp_annotations: {summary: PostgreSQL at small uses 100% of its connections., description: *connections}
  - name: An exporter that has never answered is known by its port or its job
    interval: 1m
    input_series:
      - {series: 'up{job="alone", instance="db:9187"}', values: "0x7"}
      - {series: 'up{job="alone", instance="lost:9187"}', values: 1 0x6}
      - {series: 'up{job="db", instance="new"}', values: "0x7"}
      - {series: 'up{job="db", instance="old"}', values: 1x7}
      - {series: 'pg_up{job="db", instance="old"}', values: 1x7}
      - {series: 'pg_up{job="pods", instance="db"}', values: 1x7}
      - {series: 'up{job="pods", instance="web"}', values: 1x7}
      - {series: 'up{job="pods", instance="unknown"}', values: "0x7"}
    alert_rule_test:
      - eval_time: 7m
        alertname: PostgreSQLExporterNeverAnswered
        exp_alerts:
          - exp_labels: {severity: warning, job: alone, instance: 'db:9187'}
            exp_annotations: {summary: 'The target db:9187 has answered no scrape in the last day.', description: *silent}
          - exp_labels: {severity: warning, job: db, instance: new}
            exp_annotations: {summary: The target new has answered no scrape in the last day., description: *silent}
  - name: A replica that stays away fires, and a new address or a finished backup does not
    interval: 1m
    input_series:
      - {series: 'pg_up{instance="lost"}', values: 1x15}
      - {series: 'pg_stat_replication_pg_wal_lsn_diff{instance="lost", client_addr="192.0.2.1", server="db:5432"}', values: 0 0 stale}
      - {series: 'pg_up{instance="fine"}', values: 1x15}
      - {series: 'pg_stat_replication_pg_wal_lsn_diff{instance="fine", client_addr="192.0.2.2"}', values: 0 0 stale}
      - {series: 'pg_stat_replication_pg_wal_lsn_diff{instance="fine", client_addr="192.0.2.3"}', values: _x4 0x11}
      - {series: 'pg_stat_replication_pg_wal_lsn_diff{instance="fine", application_name="pg_basebackup"}', values: 0 0 stale}
    alert_rule_test:
      - eval_time: 13m
        alertname: PostgreSQLReplicaDisconnected
        exp_alerts:
          - exp_labels: {severity: warning, instance: lost}
            exp_annotations: {summary: PostgreSQL at lost has fewer replicas than the 1 that it had in the last day., description: *disconnected}
  - name: WAL that piles up fires, unless wal_keep_size asks for it
    interval: 1m
    input_series:
      - {series: 'pg_wal_size_bytes{instance="stuck"}', values: 3221225472x16}
      - {series: 'pg_settings_max_wal_size_bytes{instance="stuck", server="db:5432"}', values: 1073741824x16}
      - {series: 'pg_settings_wal_keep_size_bytes{instance="stuck", server="db:5432"}', values: "0x16"}
      - {series: 'pg_wal_size_bytes{instance="keeping"}', values: 3221225472x16}
      - {series: 'pg_settings_max_wal_size_bytes{instance="keeping"}', values: 1073741824x16}
      - {series: 'pg_settings_wal_keep_size_bytes{instance="keeping"}', values: 2147483648x16}
    alert_rule_test:
      - eval_time: 16m
        alertname: PostgreSQLWALPilesUp
        exp_alerts:
          - exp_labels: {severity: warning, instance: stuck}
            exp_annotations: {summary: 'PostgreSQL at stuck keeps 3GiB of WAL, far more than max_wal_size.', description: *wal}
