env: {OTEL_RESOURCE_ATTRIBUTES: "zone=north,service.name=other"}
send: [{otlp: 4318}]
