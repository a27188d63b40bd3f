send: [{sleep: 1}, {otlp: 4318}]
