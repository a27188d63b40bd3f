title: Redis
description: Redis and Valkey, as redis_exporter reports them.
recognised_by: [redis_up, 'up{instance=~".+:9121"}']

dashboard:
  variables:
    - {label: instance, title: Instance}
  panels:
    - title: Reachable
      description: Whether the exporter can connect. At 0 %, the server is down, has no free connection or rejects the exporter's password, or the exporter itself does not answer. The line ends a day after the last answer of the exporter.
      width: 6
      unit: percentunit
      worst: min
      current: {title: Status, of: up}
      queries:
        - expr: |-
            min by (instance) (redis_up{instance=~"$instance"}
              or (up{instance=~"$instance"} == 0 and on (job, instance) last_over_time(redis_up{instance=~"$instance"}[1d])))
          legend: "{{instance}}"
      when_empty: No redis_exporter was scraped in this time range.
    - title: Errors per second
      description: Commands that Redis rejected, for example because memory is full or a save failed, commands that failed while running, and connections rejected at maxclients. INFO errorstats has the kinds.
      width: 6
      unit: short
      worst: max
      queries:
        - expr: sum(rate(redis_commands_rejected_calls_total{instance=~"$instance"}[$__rate_interval]))
          legend: rejected commands
        - expr: sum(rate(redis_commands_failed_calls_total{instance=~"$instance"}[$__rate_interval]))
          legend: failed commands
        - expr: sum(rate(redis_rejected_connections_total{instance=~"$instance"}[$__rate_interval]))
          legend: rejected connections
      when_empty: &info redis_exporter could not run the command INFO. Check its address, its password and the ACL of its user.
    - title: Commands per second
      description: A fall without errors means that the clients have stopped, or that a slow command blocks them.
      width: 12
      unit: short
      worst: max
      current: {title: Commands/s, of: sum}
      queries:
        - expr: sum by (instance) (rate(redis_commands_processed_total{instance=~"$instance"}[$__rate_interval]))
          legend: "{{instance}}"
      when_empty: *info
    - title: Memory limit used
      description: The share of maxmemory in use. At 100 %, Redis evicts keys or rejects writes, depending on its maxmemory-policy.
      unit: percentunit
      worst: max
      alert: RedisMemoryNearLimit
      queries:
        - expr: max by (instance) (redis_memory_used_bytes{instance=~"$instance"} / (redis_memory_max_bytes{instance=~"$instance"} > 0))
          legend: "{{instance}}"
      when_empty: None of these servers sets maxmemory, so they can grow until their hosts run out of memory.
    - title: Execution time per second, by command
      description: The five commands that took the most time in total. Redis runs one command at a time, so near 1 s all clients wait. SLOWLOG GET shows the slow calls.
      unit: s
      worst: max
      queries:
        - expr: |-
            sum by (cmd) (rate(redis_commands_duration_seconds_total{instance=~"$instance"}[$__rate_interval]))
            and on (cmd) topk(5, sum by (cmd) (increase(redis_commands_duration_seconds_total{instance=~"$instance"}[$__range] @ end())))
          legend: "{{cmd}}"
      when_empty: *info
    - title: Connections used
      description: The share of maxclients in use. A steady climb is a client that leaks connections.
      unit: percentunit
      worst: max
      alert: RedisConnectionsNearLimit
      current: {title: Highest connection usage, of: max}
      queries:
        - expr: |-
            max by (instance) (redis_connected_clients{instance=~"$instance"}
              / (redis_max_clients{instance=~"$instance"} or redis_config_maxclients{instance=~"$instance"}))
          legend: "{{instance}}"
      when_empty: This panel needs a current redis_exporter with Redis 6.2 or later, or permission for the exporter to run CONFIG GET.
    - title: Hit ratio
      description: The share of lookups that found their key. When it falls, the database behind the cache gets more load.
      width: 6
      unit: percentunit
      worst: min
      queries:
        - expr: |-
            sum by (instance) (rate(redis_keyspace_hits_total{instance=~"$instance"}[$__rate_interval]))
            / (sum by (instance) (rate(redis_keyspace_hits_total{instance=~"$instance"}[$__rate_interval])
              + rate(redis_keyspace_misses_total{instance=~"$instance"}[$__rate_interval])) > 0)
          legend: "{{instance}}"
      when_empty: No key was looked up in this time range, or redis_exporter could not run the command INFO.
    - title: Memory used
      description: A steady climb is usually keys without a TTL. A sudden drop is a flush, or a restart without persistence.
      width: 6
      unit: bytes
      worst: max
      current: {title: Total memory, of: sum}
      queries:
        - expr: max by (instance) (redis_memory_used_bytes{instance=~"$instance"})
          legend: "{{instance}}"
      when_empty: *info
    - title: Keys removed per second
      description: Expired keys reached their TTL. Evicted keys were removed early because memory is full.
      width: 6
      unit: short
      worst: max
      queries:
        - expr: sum(rate(redis_expired_keys_total{instance=~"$instance"}[$__rate_interval]))
          legend: expired
        - expr: sum(rate(redis_evicted_keys_total{instance=~"$instance"}[$__rate_interval]))
          legend: evicted
      when_empty: *info
    - title: Replica connected
      description: At 0 %, the replica has lost its primary or is still loading a full copy, and its data is old.
      width: 6
      unit: percentunit
      worst: min
      queries:
        - expr: min by (instance) (redis_master_link_up{instance=~"$instance"})
          legend: "{{instance}}"
      when_empty: None of these servers is a replica. Each replica needs to be scraped through redis_exporter, too.

alerts:
  - name: RedisDown
    title: Redis is unreachable
    # When a host fails, its exporter fails too and redis_up disappears. After a day, only the alert's own series identifies the target.
    expr: |-
      redis_up == 0 or (up == 0 and on (job, instance) (
        last_over_time(redis_up[1d]) or last_over_time(ALERTS{alertname="RedisDown", alertstate="firing"}[1d])
      ))
    for: 2m
    severity: critical
    summary: Redis at {{ $labels.instance }} is unreachable.
    description: &down The exporter cannot connect to the server, or does not answer itself. Check that both run, and whether the kernel killed Redis for lack of memory.
  - name: RedisMemoryNearLimit
    title: Redis is running out of memory
    # A cache that evicts keys is meant to be full, unless it rejects writes.
    expr: |-
      redis_memory_used_bytes / (redis_memory_max_bytes > 0) > $threshold
      and on (job, instance) (
        redis_instance_info{maxmemory_policy="noeviction"} or increase(redis_errors_total{err="OOM"}[5m]) > 0
      )
    threshold: {title: Usage above, default: 0.9, unit: percentunit}
    for: 5m
    severity: warning
    summary: Redis at {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory limit.
    description: &memory Redis rejects writes at maxmemory if its policy is noeviction, or if it finds no key that it may evict. Raise the limit, or find large keys with redis-cli --bigkeys.
  - name: RedisConnectionsNearLimit
    title: Redis is running out of connections
    expr: redis_connected_clients / (redis_max_clients or redis_config_maxclients) > $threshold
    threshold: {title: Usage above, default: 0.85, unit: percentunit}
    for: 5m
    severity: warning
    summary: Redis at {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its connections.
    description: &connections New clients are rejected at maxclients. CLIENT LIST tells who holds the connections, and how long they have been idle.
  - name: RedisCannotSave
    title: Redis cannot save to disk
    expr: redis_rdb_last_bgsave_status == 0 or redis_aof_last_write_status == 0
    for: 2m
    severity: critical
    summary: Redis at {{ $labels.instance }} cannot save its data to disk.
    description: &save By default, Redis rejects all writes until a save succeeds. Its log has the reason, which is usually a full disk, a wrong permission or too little memory to fork.
  - name: RedisReplicaDisconnected
    title: A Redis replica has lost its primary
    expr: redis_master_link_up == 0
    for: 5m
    severity: warning
    summary: The Redis replica at {{ $labels.instance }} is not connected to its primary {{ $labels.master_host }}.
    description: &replica The replica returns old data, and a failover to it would lose changes. Check that the primary runs, and read the replica's log.
  - name: RedisExporterNeverAnswered
    title: A Redis exporter has never answered
    # Only the exporter's default port, or a job whose other targets are all such exporters, tells what the target is. So this only warns.
    expr: |-
      (up{instance=~".+:9121"} == 0 or (up == 0 and on (job) redis_up unless on (job) (up == 1 unless on (job, instance) redis_up)))
      unless on (job, instance) (max_over_time(up[1d]) == 1 or ALERTS{alertname="RedisDown"})
    for: 5m
    severity: warning
    summary: The target {{ $labels.instance }} has answered no scrape in the last day.
    description: &silent If it is an exporter of Redis, no alert watches that server. Check the target's address, and read the error of its scrape.

meanings:
  measures:
    - {kind: availability, title: Redis, subject: process, product: redis, metric: redis_up}
    - {kind: saturation, title: usage of maxmemory, subject: process, product: redis, metric: redis_memory_used_bytes, share_of: redis_memory_max_bytes}
    - {kind: saturation, title: connections, subject: process, product: redis, metric: redis_connected_clients, share_of: redis_config_maxclients}
    - {kind: errors, title: rejected connections, subject: process, product: redis, metric: redis_rejected_connections_total}
    - {kind: errors, title: commands rejected with, subject: process, product: redis, metric: 'redis_errors_total{err=~"OOM|MISCONF|READONLY|NOAUTH|WRONGPASS"}', details: [err]}

tests:
  - name: A server or its exporter is down, but other targets do not count
    interval: 1m
    input_series:
      - {series: 'redis_up{job="cache", instance="stopped"}', values: 1 0x10}
      - {series: 'redis_up{job="cache", instance="restarted"}', values: 1 1 1 1 0 0 1x5}
      - {series: 'redis_up{job="cache", instance="lost"}', values: 1 stale}
      - {series: 'up{job="cache", instance="lost"}', values: 1 0x10}
      - {series: 'up{job="other", instance="other"}', values: "0x11"}
    alert_rule_test:
      - eval_time: 5m
        alertname: RedisDown
        exp_alerts:
          - exp_labels: {severity: critical, job: cache, instance: stopped}
            exp_annotations: {summary: Redis at stopped is unreachable., description: *down}
          - exp_labels: {severity: critical, job: cache, instance: lost}
            exp_annotations: {summary: Redis at lost is unreachable., description: *down}
  - name: Full memory fires only with a limit and without eviction
    interval: 1m
    input_series:
      - {series: 'redis_memory_used_bytes{instance="full"}', values: 95x10}
      - {series: 'redis_memory_max_bytes{instance="full"}', values: 100x10}
      - {series: 'redis_instance_info{instance="full", maxmemory_policy="noeviction"}', values: 1x10}
      - {series: 'redis_memory_used_bytes{instance="evicting"}', values: 99x10}
      - {series: 'redis_memory_max_bytes{instance="evicting"}', values: 100x10}
      - {series: 'redis_instance_info{instance="evicting", maxmemory_policy="allkeys-lru"}', values: 1x10}
      - {series: 'redis_memory_used_bytes{instance="unlimited"}', values: 95x10}
      - {series: 'redis_memory_max_bytes{instance="unlimited"}', values: "0x10"}
      - {series: 'redis_instance_info{instance="unlimited", maxmemory_policy="noeviction"}', values: 1x10}
    alert_rule_test:
      - eval_time: 6m
        alertname: RedisMemoryNearLimit
        exp_alerts:
          - exp_labels: {severity: warning, instance: full}
            exp_annotations: {summary: Redis at full uses 95% of its memory limit., description: *memory}
  - name: The connection limit is found under both of its names
    interval: 1m
    input_series:
      - {series: 'redis_connected_clients{instance="new"}', values: 90x10}
      - {series: 'redis_max_clients{instance="new"}', values: 100x10}
      - {series: 'redis_connected_clients{instance="old"}', values: 95x10}
      - {series: 'redis_config_maxclients{instance="old"}', values: 100x10}
      - {series: 'redis_connected_clients{instance="fine"}', values: 90x10}
      - {series: 'redis_max_clients{instance="fine"}', values: 10000x10}
      - {series: 'redis_config_maxclients{instance="fine"}', values: 10000x10}
    alert_rule_test:
      - eval_time: 6m
        alertname: RedisConnectionsNearLimit
        exp_alerts:
          - exp_labels: {severity: warning, instance: new}
            exp_annotations: {summary: Redis at new uses 90% of its connections., description: *connections}
          - exp_labels: {severity: warning, instance: old}
            exp_annotations: {summary: Redis at old uses 95% of its connections., description: *connections}
  - name: A failed snapshot or append-only file fires
    interval: 1m
    input_series:
      - {series: 'redis_rdb_last_bgsave_status{instance="snapshot"}', values: 1 0x5}
      - {series: 'redis_aof_last_write_status{instance="append"}', values: 1 0x5}
      - {series: 'redis_rdb_last_bgsave_status{instance="fine"}', values: 1x6}
    alert_rule_test:
      - eval_time: 4m
        alertname: RedisCannotSave
        exp_alerts:
          - exp_labels: {severity: critical, instance: snapshot}
            exp_annotations: {summary: Redis at snapshot cannot save its data to disk., description: *save}
          - exp_labels: {severity: critical, instance: append}
            exp_annotations: {summary: Redis at append cannot save its data to disk., description: *save}
  - name: A lost primary fires, and a short synchronisation does not
    interval: 1m
    input_series:
      - {series: 'redis_master_link_up{instance="lost", master_host="cache"}', values: 1 0x10}
      - {series: 'redis_master_link_up{instance="syncing", master_host="cache"}', values: 1x4 0 0 0 1x3}
    alert_rule_test:
      - eval_time: 7m
        alertname: RedisReplicaDisconnected
        exp_alerts:
          - exp_labels: {severity: warning, instance: lost, master_host: cache}
            exp_annotations: {summary: The Redis replica at lost is not connected to its primary cache., description: *replica}
  - name: An earlier alert identifies an exporter that is down, until it answers or is removed
    interval: 1m
    input_series:
      - {series: 'ALERTS{alertname="RedisDown", alertstate="firing", job="db", instance="lost"}', values: 1 stale}
      - {series: 'ALERTS{alertname="RedisDown", alertstate="firing", job="db", instance="removed"}', values: 1 stale}
      - {series: 'up{job="db", instance="lost"}', values: 0 0 0 0 1}
      - {series: 'up{job="db", instance="removed"}', values: 0 0 0 stale}
    alert_rule_test:
      - eval_time: 3m
        alertname: RedisDown
        exp_alerts:
          - exp_labels: {severity: critical, job: db, instance: lost}
            exp_annotations: {summary: Redis at lost is unreachable., description: *down}
      - {eval_time: 4m, alertname: RedisDown, exp_alerts: []}
  - name: Full memory fires with an eviction policy if writes are rejected
    interval: 1m
    input_series:
      - {series: 'redis_memory_used_bytes{instance="full"}', values: 100x10}
      - {series: 'redis_memory_max_bytes{instance="full"}', values: 100x10}
      - {series: 'redis_instance_info{instance="full", maxmemory_policy="volatile-lru"}', values: 1x10}
      - {series: 'redis_errors_total{instance="full", err="OOM"}', values: 1+5x10}
    alert_rule_test:
      - eval_time: 8m
        alertname: RedisMemoryNearLimit
        exp_alerts:
          - exp_labels: {severity: warning, instance: full}
            exp_annotations: {summary: Redis at full uses 100% of its memory limit., description: *memory}
  - name: An exporter that has never answered is known by its port or its job
    interval: 1m
    input_series:
      - {series: 'up{job="alone", instance="db:9121"}', values: "0x7"}
      - {series: 'up{job="alone", instance="lost:9121"}', values: 1 0x6}
      - {series: 'up{job="db", instance="new"}', values: "0x7"}
      - {series: 'up{job="db", instance="old"}', values: 1x7}
      - {series: 'redis_up{job="db", instance="old"}', values: 1x7}
      - {series: 'redis_up{job="pods", instance="db"}', values: 1x7}
      - {series: 'up{job="pods", instance="web"}', values: 1x7}
      - {series: 'up{job="pods", instance="unknown"}', values: "0x7"}
    alert_rule_test:
      - eval_time: 7m
        alertname: RedisExporterNeverAnswered
        exp_alerts:
          - exp_labels: {severity: warning, job: alone, instance: 'db:9121'}
            exp_annotations: {summary: 'The target db:9121 has answered no scrape in the last day.', description: *silent}
          - exp_labels: {severity: warning, job: db, instance: new}
            exp_annotations: {summary: The target new has answered no scrape in the last day., description: *silent}
