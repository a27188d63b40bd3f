send:
  - {grpc: 4317, signals: [logs, traces], headers: {authorization: Bearer two, X-Scope-OrgID: a}}
  - {grpc: 4317, signals: [logs], headers: {authorization: Bearer three}}
  - post: https://127.0.0.1:4318/in/logs
    headers: {Authorization: Basic dTpw}
    body: {resourceLogs: [{scopeLogs: [{logRecords: [{body: {stringValue: accepted}}]}]}]}
scrape: ["http://127.0.0.1:13133/health"]
