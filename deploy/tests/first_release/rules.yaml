# The rules of earlier charts whose expressions have changed. Users may still run copies of them.
groups:
  - name: earlier
    rules:
      - alert: TrefoilMissing
        expr: absent(loki_build_info)
        for: 5m
        labels: {release: 195db626}
      - alert: TrefoilRequestErrors
        expr: sum by (route) (rate(loki_request_duration_seconds_count{status_code=~"5.."}[5m]))
          / sum by (route) (rate(loki_request_duration_seconds_count[5m])) > 0.1
        for: 15m
        labels: {release: 195db626}
      - alert: TrefoilPanic
        expr: sum(increase(loki_panic_total[10m])) > 0
        for: 0m
        labels: {release: 195db626}
      - alert: TrefoilLinesRefused
        expr: sum by (tenant, reason) (rate(loki_discarded_samples_total[5m])) > 0
        for: 15m
        labels: {release: 195db626}
      - alert: TrefoilLogDiskFull
        expr: sum by (log) (increase(trefoil_wal_disk_full_failures_total[5m])) > 0
        for: 0m
        labels: {release: 195db626}
      - alert: TrefoilLogDamaged
        expr: sum by (log) (trefoil_wal_corruptions_total) > 0
        for: 0m
        labels: {release: 195db626}
      - alert: TrefoilSlowDisk
        expr: histogram_quantile(0.99, sum by (le, log) (rate(trefoil_wal_sync_seconds_bucket[5m]))) > 0.5
        for: 15m
        labels: {release: 195db626}
      - alert: TrefoilFlushFailing
        expr: sum by (signal) (increase(trefoil_store_flush_failures_total[15m])) > 0
        for: 15m
        labels: {release: 195db626}
      - alert: TrefoilObjectStoreErrors
        expr: sum by (operation) (rate(loki_objstore_bucket_operation_failures_total[5m]))
          / sum by (operation) (rate(loki_objstore_bucket_operations_total[5m])) > 0.05
        for: 15m
        labels: {release: 195db626}
      - alert: TrefoilNodeAway
        expr: max by (name) (loki_ring_members{state="UNHEALTHY"}) > 0
        for: 5m
        labels: {release: 195db626}
      - alert: TrefoilCopiesMissing
        expr: max(trefoil_copies_missing_records) > 0
        for: 10m
        labels: {release: 195db626}
      - alert: TrefoilFlushFailing
        expr: sum by (cluster, namespace, pod, instance, signal) (increase(trefoil_store_flush_failures_total[15m])) > 0
        for: 15m
        labels: {release: 5c9e7080}
