answers:
  /page: |
    # HELP orders Orders that were placed.
    # TYPE orders counter
    orders 3
    loose_total{quantile="1"} 2
    own{otel_scope_name="lib",otel_scope_kind="x"} 1
    target_info{zone="a"} 1
    # TYPE pause_seconds summary
    pause_seconds_sum 1
    pause_seconds_count 2
    # TYPE wait_seconds histogram
    wait_seconds_bucket{le="1"} 1
    wait_seconds_bucket{le="+Inf"} 2
    wait_seconds_sum 2.25
    wait_seconds_count 2
scrape: ["http://127.0.0.1:8889/metrics"]
wait: 15
