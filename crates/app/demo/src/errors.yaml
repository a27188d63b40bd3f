name: new-errors
interval: 1m
rules:
  - alert: NewError
    expr: trefoil_new_errors
    labels: {severity: warning}
