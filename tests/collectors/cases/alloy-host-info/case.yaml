send: [{otlp: 4318}]
# Trefoil sends this metric once a minute.
wait: 80
