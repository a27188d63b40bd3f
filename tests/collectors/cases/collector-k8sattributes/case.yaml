send: [{await: pods.*watch}, {sleep: 3}, {otlp: 4318}]
