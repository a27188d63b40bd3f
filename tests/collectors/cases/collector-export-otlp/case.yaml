send: [{otlp: 4318, headers: {X-Scope-OrgID: sender}}]
read: [/tmp/out.json]
