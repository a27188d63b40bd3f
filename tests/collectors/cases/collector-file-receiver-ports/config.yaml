extensions:
  health_check: {path: /health, response_body: {healthy: "healthy 1\n"}}
  bearertokenauth: {tokens: [one, two]}
  basicauth: {htpasswd: {inline: "u:p"}}
receivers:
  otlp:
    protocols:
      grpc: {auth: {authenticator: bearertokenauth}}
      http:
        endpoint: :4318
        logs_url_path: in/logs
        auth: {authenticator: basicauth}
        tls: {cert_file: /certificates/server.pem, key_file: /certificates/server.key}
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
  debug:
service:
  extensions: [health_check, bearertokenauth, basicauth]
  pipelines:
    logs: {receivers: [otlp], exporters: [otlphttp]}
    traces: {receivers: [otlp], exporters: [debug]}
