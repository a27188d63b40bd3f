clients: [{url: 'http://127.0.0.1:20001/loki/api/v1/push'}]
positions: {filename: /tmp/positions.yaml}
server: {http_listen_port: 9080}
tracing: {enabled: false}
scrape_configs:
  - job_name: shop
    static_configs: [{labels: {job: shop, __tenant_id__: unused, __path__: /a.log}}]
    pipeline_stages:
      - replace: {expression: '(?P<number>\d+)', replace: '<{{ .Value }}>'}
      - replace: {expression: '^( *)', replace: '> '}
      - labels: {number: }
