send: [{otlp: 4318}, {grpc: 4317}]
