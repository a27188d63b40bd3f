receivers:
  journald: {start_at: beginning, units: [ssh], convert_message_bytes: true, operators: [{type: move, from: body._SYSTEMD_UNIT, to: 'resource["service.name"]'}]}
exporters:
  otlphttp: {endpoint: "http://127.0.0.1:20001"}
service:
  pipelines:
    logs:
      receivers: [journald]
      exporters: [otlphttp]
