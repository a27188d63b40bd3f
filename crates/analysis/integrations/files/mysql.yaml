title: MySQL
description: MySQL and MariaDB servers, as mysqld_exporter reports them with its default collectors.
recognised_by: [mysql_up, 'up{instance=~".+:9104"}']

dashboard:
  variables:
    - {label: instance, title: Instance}
  panels:
    - title: Reachable
      description: Whether the exporter can connect. At 0 %, the server is down, has no free connection or rejects the exporter's login, or the exporter itself does not answer. The line ends a day after the last answer of the exporter.
      width: 6
      unit: percentunit
      worst: min
      current: {title: Status, of: up}
      queries:
        - expr: |-
            min by (instance) (mysql_up{instance=~"$instance"}
              or (up{instance=~"$instance"} == 0 and on (job, instance) last_over_time(mysql_up{instance=~"$instance"}[1d])))
          legend: "{{instance}}"
      when_empty: No mysqld_exporter was scraped in this time range.
    - title: Connections used
      description: The share of max_connections in use. At 100 %, clients get the error "Too many connections".
      width: 6
      unit: percentunit
      worst: max
      alert: MySQLConnectionsNearLimit
      current: {title: Highest connection usage, of: max}
      queries:
        - expr: |-
            max by (instance) (mysql_global_status_threads_connected{instance=~"$instance"}
              / mysql_global_variables_max_connections{instance=~"$instance"})
          legend: "{{instance}}"
      when_empty: This panel needs --collect.global_status and --collect.global_variables of mysqld_exporter.
    - title: Statements per second
      description: If statements fall while running threads rise, the database is blocked. If both fall, the clients have stopped.
      width: 12
      unit: short
      worst: max
      current: {title: Statements/s, of: sum}
      queries:
        - expr: sum by (instance) (rate(mysql_global_status_questions{instance=~"$instance"}[$__rate_interval]))
          legend: "{{instance}}"
      when_empty: &status This panel needs --collect.global_status of mysqld_exporter.
    - title: Running threads
      description: Connections that are in the middle of a statement. A jump means that statements pile up; SHOW PROCESSLIST tells what they wait for.
      unit: short
      worst: max
      current: {title: Threads running, of: sum}
      queries:
        - expr: sum by (instance) (mysql_global_status_threads_running{instance=~"$instance"})
          legend: "{{instance}}"
      when_empty: *status
    - title: Waiting for row locks
      description: The average number of statements that wait for an InnoDB row lock. A wait is counted when it ends. The view sys.innodb_lock_waits names the blocking transaction.
      unit: short
      worst: max
      alert: MySQLRowLockWaits
      queries:
        - expr: sum by (instance) (rate(mysql_global_status_innodb_row_lock_time{instance=~"$instance"}[$__rate_interval])) / 1000
          legend: "{{instance}}"
      when_empty: *status
    - title: Replication lag
      description: How far each replica is behind its source. A line that ends means that replication has stopped.
      unit: s
      worst: max
      alert: MySQLReplicaBehind
      queries:
        - expr: |-
            max by (instance) (mysql_slave_status_seconds_behind_master{instance=~"$instance"}
              or mysql_slave_status_seconds_behind_source{instance=~"$instance"})
          legend: "{{instance}}"
      when_empty: None of these servers is replicating, or mysqld_exporter lacks --collect.slave_status or the privilege REPLICATION CLIENT (SLAVE MONITOR in MariaDB).
    - title: Costly queries per minute
      description: Queries that took longer than long_query_time, joins without an index, and temporary tables that went to disk.
      width: 6
      unit: short
      worst: max
      queries:
        - expr: sum(rate(mysql_global_status_slow_queries{instance=~"$instance"}[$__rate_interval])) * 60
          legend: slow
        - expr: sum(rate(mysql_global_status_select_full_join{instance=~"$instance"}[$__rate_interval])) * 60
          legend: join without index
        - expr: sum(rate(mysql_global_status_created_tmp_disk_tables{instance=~"$instance"}[$__rate_interval])) * 60
          legend: temporary table on disk
      when_empty: *status
    - title: Rows read per second
      description: If table scans jump while statements stay level, a query has lost its index or got a worse plan.
      width: 6
      unit: short
      worst: max
      queries:
        - expr: sum(rate(mysql_global_status_handlers_total{instance=~"$instance", handler="read_rnd_next"}[$__rate_interval]))
          legend: table scan
        - expr: sum(rate(mysql_global_status_handlers_total{instance=~"$instance", handler=~"read_(key|next|prev)"}[$__rate_interval]))
          legend: index
      when_empty: *status
    - title: Disk reads per second
      description: Pages that InnoDB did not find in its buffer pool. They rise after a restart, during large scans, and when the data in use outgrows the pool.
      width: 6
      unit: short
      worst: max
      queries:
        - expr: sum by (instance) (rate(mysql_global_status_innodb_buffer_pool_reads{instance=~"$instance"}[$__rate_interval]))
          legend: "{{instance}}"
      when_empty: *status
    - title: Connection errors per minute
      description: Clients that were rejected at max_connections, attempts that failed, for example with a wrong password, and clients that vanished or timed out.
      width: 6
      unit: short
      worst: max
      queries:
        - expr: sum(rate(mysql_global_status_connection_errors_total{instance=~"$instance", error="max_connections"}[$__rate_interval])) * 60
          legend: at the limit
        - expr: sum(rate(mysql_global_status_aborted_connects{instance=~"$instance"}[$__rate_interval])) * 60
          legend: failed to connect
        - expr: sum(rate(mysql_global_status_aborted_clients{instance=~"$instance"}[$__rate_interval])) * 60
          legend: lost
      when_empty: *status

alerts:
  - name: MySQLDown
    title: MySQL is unreachable
    # When a host fails, its exporter fails too and mysql_up disappears. After a day, only the alert's own series identifies the target.
    expr: |-
      mysql_up == 0 or (up == 0 and on (job, instance) (
        last_over_time(mysql_up[1d]) or last_over_time(ALERTS{alertname="MySQLDown", alertstate="firing"}[1d])
      ))
    for: 2m
    severity: critical
    summary: MySQL at {{ $labels.instance }} is unreachable.
    description: &down The exporter cannot connect to the server, or does not answer itself. Check that both run and that the server has free connections, and read the end of its error log.
  - name: MySQLConnectionsNearLimit
    title: MySQL is running out of connections
    expr: mysql_global_status_threads_connected / mysql_global_variables_max_connections > $threshold
    threshold: {title: Usage above, default: 0.85, unit: percentunit}
    for: 5m
    severity: warning
    summary: MySQL at {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its connections.
    description: &connections New clients are rejected at max_connections. SHOW PROCESSLIST tells who holds them, and whether they sleep or wait.
  - name: MySQLRowLockWaits
    title: MySQL statements queue for row locks
    # Milliseconds of waiting per second, divided by 1000, are the average number of waiting statements.
    expr: rate(mysql_global_status_innodb_row_lock_time[5m]) / 1000 > $threshold
    threshold: {title: Waiting statements above, default: 3, unit: short}
    for: 5m
    severity: warning
    summary: On average, {{ $value | printf "%.0f" }} statements wait for row locks in MySQL at {{ $labels.instance }}.
    description: &locks A transaction holds its locks for too long, or many update the same rows. The view sys.innodb_lock_waits names the blocking transaction.
    covered_by: [mysql_global_status_innodb_row_lock_current_waits, mysql_global_status_innodb_row_lock_waits]
  - name: MySQLReplicationStopped
    title: A MySQL replica has stopped replicating
    # MySQL 8.4 says replica and source where older versions and MariaDB say slave and master.
    expr: |-
      mysql_slave_status_slave_io_running == 0 or mysql_slave_status_slave_sql_running == 0
      or mysql_slave_status_replica_io_running == 0 or mysql_slave_status_replica_sql_running == 0
    for: 5m
    severity: critical
    summary: MySQL at {{ $labels.instance }} has stopped replicating from {{ $labels.master_host }}.
    description: &stopped The replica returns old data, and a failover to it would lose changes. SHOW REPLICA STATUS has the reason in Last_IO_Error or Last_SQL_Error.
  - name: MySQLReplicaBehind
    title: A MySQL replica is falling behind
    expr: |-
      (mysql_slave_status_seconds_behind_master or mysql_slave_status_seconds_behind_source)
      - mysql_slave_status_sql_delay > $threshold
    threshold: {title: Lag above, default: 120, unit: s}
    for: 5m
    severity: warning
    summary: MySQL at {{ $labels.instance }} is {{ $value | humanizeDuration }} behind {{ $labels.master_host }}.
    description: &behind Queries on the replica return old data. Look for a large transaction on the source, or a lock or slow disk on the replica. A configured delay is not counted.
  - name: MySQLExporterNeverAnswered
    title: A MySQL exporter has never answered
    # Only the exporter's default port, or a job whose other targets are all such exporters, tells what the target is. So this only warns.
    expr: |-
      (up{instance=~".+:9104"} == 0 or (up == 0 and on (job) mysql_up unless on (job) (up == 1 unless on (job, instance) mysql_up)))
      unless on (job, instance) (max_over_time(up[1d]) == 1 or ALERTS{alertname="MySQLDown"})
    for: 5m
    severity: warning
    summary: The target {{ $labels.instance }} has answered no scrape in the last day.
    description: &silent If it is an exporter of MySQL, no alert watches that server. Check the target's address, and read the error of its scrape.

meanings:
  measures:
    - {kind: availability, title: MySQL, subject: process, product: mysql, metric: mysql_up}
    - kind: saturation
      title: connections
      subject: process
      product: mysql
      metric: mysql_global_status_threads_connected
      share_of: mysql_global_variables_max_connections
    - {kind: errors, title: rejected connections, subject: process, product: mysql, metric: 'mysql_global_status_connection_errors_total{error="max_connections"}'}
    - {kind: faults, title: sessions that wait for a lock, subject: process, product: mysql, metric: mysql_global_status_innodb_row_lock_current_waits}

tests:
  - name: A server or its exporter is down, but other targets do not count
    interval: 1m
    input_series:
      - {series: 'mysql_up{job="db", instance="stopped"}', values: 1 0x10}
      - {series: 'mysql_up{job="db", instance="restarted"}', values: 1 1 1 1 0 0 1x5}
      - {series: 'mysql_up{job="db", instance="lost"}', values: 1 stale}
      - {series: 'up{job="db", instance="lost"}', values: 1 0x10}
      - {series: 'up{job="other", instance="other"}', values: "0x11"}
    alert_rule_test:
      - eval_time: 5m
        alertname: MySQLDown
        exp_alerts:
          - exp_labels: {severity: critical, job: db, instance: stopped}
            exp_annotations: {summary: MySQL at stopped is unreachable., description: *down}
          - exp_labels: {severity: critical, job: db, instance: lost}
            exp_annotations: {summary: MySQL at lost is unreachable., description: *down}
  - name: Connections are compared with the limit of their own server
    interval: 1m
    input_series:
      - {series: 'mysql_global_status_threads_connected{instance="full"}', values: 90x10}
      - {series: 'mysql_global_variables_max_connections{instance="full"}', values: 100x10}
      - {series: 'mysql_global_status_threads_connected{instance="fine"}', values: 90x10}
      - {series: 'mysql_global_variables_max_connections{instance="fine"}', values: 200x10}
    alert_rule_test:
      - eval_time: 6m
        alertname: MySQLConnectionsNearLimit
        exp_alerts:
          - exp_labels: {severity: warning, instance: full}
            exp_annotations: {summary: MySQL at full uses 90% of its connections., description: *connections}
  - name: Eight waiting statements fire, and one does not
    interval: 1m
    input_series:
      - {series: 'mysql_global_status_innodb_row_lock_time{instance="blocked"}', values: 0+480000x15}
      - {series: 'mysql_global_status_innodb_row_lock_time{instance="fine"}', values: 0+60000x15}
    alert_rule_test:
      - eval_time: 12m
        alertname: MySQLRowLockWaits
        exp_alerts:
          - exp_labels: {severity: warning, instance: blocked}
            exp_annotations: {summary: "On average, 8 statements wait for row locks in MySQL at blocked.", description: *locks}
  - name: A stopped thread fires once, under the old and the new names
    interval: 1m
    input_series:
      - {series: 'mysql_slave_status_slave_io_running{instance="old", master_host="db"}', values: "0x10"}
      - {series: 'mysql_slave_status_slave_sql_running{instance="old", master_host="db"}', values: "0x10"}
      - {series: 'mysql_slave_status_replica_io_running{instance="new", master_host="db"}', values: 1x10}
      - {series: 'mysql_slave_status_replica_sql_running{instance="new", master_host="db"}', values: "0x10"}
      - {series: 'mysql_slave_status_replica_io_running{instance="fine", master_host="db"}', values: 1x10}
    alert_rule_test:
      - eval_time: 6m
        alertname: MySQLReplicationStopped
        exp_alerts:
          - exp_labels: {severity: critical, instance: old, master_host: db}
            exp_annotations: {summary: MySQL at old has stopped replicating from db., description: *stopped}
          - exp_labels: {severity: critical, instance: new, master_host: db}
            exp_annotations: {summary: MySQL at new has stopped replicating from db., description: *stopped}
  - name: A replica that is delayed on purpose does not fire
    interval: 1m
    input_series:
      - {series: 'mysql_slave_status_seconds_behind_source{instance="late", master_host="db"}', values: 600x10}
      - {series: 'mysql_slave_status_sql_delay{instance="late", master_host="db"}', values: "0x10"}
      - {series: 'mysql_slave_status_seconds_behind_master{instance="delayed", master_host="db"}', values: 3605x10}
      - {series: 'mysql_slave_status_sql_delay{instance="delayed", master_host="db"}', values: 3600x10}
    alert_rule_test:
      - eval_time: 6m
        alertname: MySQLReplicaBehind
        exp_alerts:
          - exp_labels: {severity: warning, instance: late, master_host: db}
            exp_annotations: {summary: MySQL at late is 10m 0s behind db., description: *behind}
  - name: An earlier alert identifies an exporter that is down, until it answers or is removed
    interval: 1m
    input_series:
      - {series: 'ALERTS{alertname="MySQLDown", alertstate="firing", job="db", instance="lost"}', values: 1 stale}
      - {series: 'ALERTS{alertname="MySQLDown", alertstate="firing", job="db", instance="removed"}', values: 1 stale}
      - {series: 'up{job="db", instance="lost"}', values: 0 0 0 0 1}
      - {series: 'up{job="db", instance="removed"}', values: 0 0 0 stale}
    alert_rule_test:
      - eval_time: 3m
        alertname: MySQLDown
        exp_alerts:
          - exp_labels: {severity: critical, job: db, instance: lost}
            exp_annotations: {summary: MySQL at lost is unreachable., description: *down}
      - {eval_time: 4m, alertname: MySQLDown, exp_alerts: []}
  - name: An exporter that has never answered is known by its port or its job
    interval: 1m
    input_series:
      - {series: 'up{job="alone", instance="db:9104"}', values: "0x7"}
      - {series: 'up{job="alone", instance="lost:9104"}', values: 1 0x6}
      - {series: 'up{job="db", instance="new"}', values: "0x7"}
      - {series: 'up{job="db", instance="old"}', values: 1x7}
      - {series: 'mysql_up{job="db", instance="old"}', values: 1x7}
      - {series: 'mysql_up{job="pods", instance="db"}', values: 1x7}
      - {series: 'up{job="pods", instance="web"}', values: 1x7}
      - {series: 'up{job="pods", instance="unknown"}', values: "0x7"}
    alert_rule_test:
      - eval_time: 7m
        alertname: MySQLExporterNeverAnswered
        exp_alerts:
          - exp_labels: {severity: warning, job: alone, instance: 'db:9104'}
            exp_annotations: {summary: 'The target db:9104 has answered no scrape in the last day.', description: *silent}
          - exp_labels: {severity: warning, job: db, instance: new}
            exp_annotations: {summary: The target new has answered no scrape in the last day., description: *silent}
