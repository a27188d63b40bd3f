send: [{otlp: 4318}]
