title: nginx
description: nginx, as nginx-prometheus-exporter reports it from stub_status, which has no status codes or latencies.
recognised_by: [nginx_up]

dashboard:
  variables:
    - {label: instance, title: Instance}
  panels:
    - title: Reachable
      description: Whether the exporter can read stub_status. At 0 %, nginx is down, has no free connection or denies access to that page, or the exporter itself does not answer. The line ends a day after the last answer of the exporter.
      unit: percentunit
      worst: min
      current: {title: Status, of: up}
      queries:
        - expr: |-
            min by (instance) (nginx_up{instance=~"$instance"}
              or (up{instance=~"$instance"} == 0 and on (job, instance) last_over_time(nginx_up{instance=~"$instance"}[1d])))
          legend: "{{instance}}"
      when_empty: No nginx-prometheus-exporter was scraped in this time range.
    - title: Requests per second
      description: All requests, whether they succeeded or not. Their status codes are in the access log.
      unit: short
      worst: max
      current: {title: Requests/s, of: sum}
      queries:
        - expr: sum by (instance) (rate(nginx_http_requests_total{instance=~"$instance"}[$__rate_interval]))
          legend: "{{instance}}"
      when_empty: &status This panel needs a location with stub_status in nginx, and its URL in --nginx.scrape-uri of the exporter.
    - title: Requests in progress
      description: Requests that wait for an upstream or are being answered, including WebSockets and the exporter's own. If they rise while requests per second do not, responses have become slow.
      unit: short
      worst: max
      current: {title: Active requests, of: sum}
      queries:
        - expr: sum by (instance) (nginx_connections_writing{instance=~"$instance"})
          legend: "{{instance}}"
      when_empty: *status
    - title: Dropped connections per second
      description: Connections that nginx accepted and closed at once, usually because worker_connections is exhausted. They are missing from the access log.
      unit: short
      worst: max
      current: {title: Dropped connections/s, of: sum}
      queries:
        - expr: |-
            sum by (instance) (rate(nginx_connections_accepted{instance=~"$instance"}[$__rate_interval])
              - rate(nginx_connections_handled{instance=~"$instance"}[$__rate_interval]))
          legend: "{{instance}}"
      when_empty: *status
    - title: Open connections
      description: Connections of clients by state. They share worker_connections with the connections to upstreams. Many that are reading headers point to slow clients.
      unit: short
      stacked: true
      queries:
        - expr: sum(nginx_connections_writing{instance=~"$instance"})
          legend: responding
        - expr: sum(nginx_connections_reading{instance=~"$instance"})
          legend: reading headers
        - expr: sum(nginx_connections_waiting{instance=~"$instance"})
          legend: idle
      when_empty: *status
    - title: New connections per second
      description: If this approaches the rate of requests, clients no longer reuse their connections, and each request pays for a handshake.
      unit: short
      worst: max
      queries:
        - expr: sum by (instance) (rate(nginx_connections_accepted{instance=~"$instance"}[$__rate_interval]))
          legend: "{{instance}}"
      when_empty: *status

alerts:
  - name: NginxDown
    title: nginx is unreachable
    # When a host fails, its exporter fails too and nginx_up disappears. After a day, only the alert's own series identifies the target.
    expr: |-
      nginx_up == 0 or (up == 0 and on (job, instance) (
        last_over_time(nginx_up[1d]) or last_over_time(ALERTS{alertname="NginxDown", alertstate="firing"}[1d])
      ))
    for: 2m
    severity: critical
    summary: nginx at {{ $labels.instance }} is unreachable.
    description: &down The exporter cannot read stub_status, or does not answer itself. Check that both run, test the configuration with nginx -t, and read the error log.
  - name: NginxDropsConnections
    title: nginx drops connections
    # The pending period is longer than the window, so that one burst does not fire.
    expr: 1 - rate(nginx_connections_handled[5m]) / rate(nginx_connections_accepted[5m]) > $threshold
    threshold: {title: Dropped share above, default: 0.01, unit: percentunit}
    for: 6m
    severity: critical
    summary: nginx at {{ $labels.instance }} drops {{ $value | humanizePercentage }} of new connections.
    description: &drops Usually worker_connections is exhausted, which the error log confirms. Check whether a slow upstream keeps connections open before you raise the limit.

meanings:
  measures:
    - {kind: availability, title: nginx, subject: process, product: nginx, metric: nginx_up}

tests:
  - name: A server or its exporter is down, but other targets do not count
    interval: 1m
    input_series:
      - {series: 'nginx_up{job="web", instance="stopped"}', values: 1 0x10}
      - {series: 'nginx_up{job="web", instance="restarted"}', values: 1 1 1 1 0 0 1x5}
      - {series: 'nginx_up{job="web", instance="lost"}', values: 1 stale}
      - {series: 'up{job="web", instance="lost"}', values: 1 0x10}
      - {series: 'up{job="other", instance="other"}', values: "0x11"}
    alert_rule_test:
      - eval_time: 5m
        alertname: NginxDown
        exp_alerts:
          - exp_labels: {severity: critical, job: web, instance: stopped}
            exp_annotations: {summary: nginx at stopped is unreachable., description: *down}
          - exp_labels: {severity: critical, job: web, instance: lost}
            exp_annotations: {summary: nginx at lost is unreachable., description: *down}
  - name: Lasting drops fire, and one burst or an idle server does not
    interval: 1m
    input_series:
      - {series: 'nginx_connections_accepted{instance="full"}', values: 0+100x15}
      - {series: 'nginx_connections_handled{instance="full"}', values: 0+75x15}
      - {series: 'nginx_connections_accepted{instance="burst"}', values: 0+100x15}
      - {series: 'nginx_connections_handled{instance="burst"}', values: 0+100x6 610+100x8}
      - {series: 'nginx_connections_accepted{instance="idle"}', values: 5x15}
      - {series: 'nginx_connections_handled{instance="idle"}', values: 5x15}
    alert_rule_test:
      - eval_time: 10m
        alertname: NginxDropsConnections
        exp_alerts:
          - exp_labels: {severity: critical, instance: full}
            exp_annotations: {summary: nginx at full drops 25% of new connections., description: *drops}
  - name: An earlier alert identifies an exporter that is down, until it answers or is removed
    interval: 1m
    input_series:
      - {series: 'ALERTS{alertname="NginxDown", alertstate="firing", job="db", instance="lost"}', values: 1 stale}
      - {series: 'ALERTS{alertname="NginxDown", alertstate="firing", job="db", instance="removed"}', values: 1 stale}
      - {series: 'up{job="db", instance="lost"}', values: 0 0 0 0 1}
      - {series: 'up{job="db", instance="removed"}', values: 0 0 0 stale}
    alert_rule_test:
      - eval_time: 3m
        alertname: NginxDown
        exp_alerts:
          - exp_labels: {severity: critical, job: db, instance: lost}
            exp_annotations: {summary: nginx at lost is unreachable., description: *down}
      - {eval_time: 4m, alertname: NginxDown, exp_alerts: []}
