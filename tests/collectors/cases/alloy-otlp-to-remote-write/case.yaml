send: [{otlp: 4318}]
wait: 22
