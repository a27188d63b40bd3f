send: [{otlp: 4318, signals: [traces]}]
wait: 8
