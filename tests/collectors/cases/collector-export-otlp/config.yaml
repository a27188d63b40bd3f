receivers:
  otlp: {protocols: {http: {endpoint: "127.0.0.1:4318", include_metadata: true}}}
extensions:
  bearertokenauth: {scheme: Token, token: abc}
  bearertokenauth/key: {header: X-Key, scheme: "", token: def}
  basicauth: {client_auth: {username: a, password: b}}
  headers_setter:
    headers:
      - {key: X-Scope-OrgID, from_context: X-Scope-OrgID}
      - {key: X-Team, value: shop, action: insert}
exporters:
  otlp: {endpoint: "127.0.0.1:21001", tls: {insecure: true}, headers: {x-a: b}}
  otlp/tls:
    endpoint: localhost:23001
    compression: none
    tls: {ca_file: /certificates/authority.pem, server_name_override: 127.0.0.1}
    auth: {authenticator: bearertokenauth}
  otlp/tenant: {endpoint: "dns:///127.0.0.1:21002", tls: {insecure: true}, auth: {authenticator: headers_setter}}
  otlphttp:
    endpoint: http://127.0.0.1:20001/otlp
    logs_endpoint: http://127.0.0.1:20002/insert/logs?fields=host
    encoding: json
    auth: {authenticator: basicauth}
  otlphttp/key: {metrics_endpoint: "http://127.0.0.1:20003/metrics/in", compression: none, auth: {authenticator: bearertokenauth/key}}
  file: {path: /tmp/out.json}
service:
  pipelines:
    logs: {receivers: [otlp], exporters: [otlp, otlphttp, file]}
    traces: {receivers: [otlp], exporters: [otlp, otlphttp, file]}
    metrics: {receivers: [otlp], exporters: [otlp/tls, otlp/tenant, otlphttp, otlphttp/key, file]}
  extensions: [bearertokenauth, bearertokenauth/key, basicauth, headers_setter]
