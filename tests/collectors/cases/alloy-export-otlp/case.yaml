env: {ENDPOINT: "http://127.0.0.1:21001", METRICS: "http://127.0.0.1:20002/v1/metrics"}
send: [{otlp: 4318, signals: [metrics], headers: {X-Scope-OrgID: sender}}]
read: [/tmp/out.json]
