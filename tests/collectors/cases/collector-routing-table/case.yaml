send:
- otlp: 4318
  body:
    resourceLogs:
    - resource:
        attributes:
        - key: team
          value: {stringValue: a}
        - key: env
          value: {stringValue: prod}
      scopeLogs:
      - logRecords:
        - severityNumber: 9
          body: {stringValue: a 9}
        - severityNumber: 17
          body: {stringValue: a 17}
    - resource:
        attributes:
        - key: team
          value: {stringValue: b}
        - key: env
          value: {stringValue: prod}
      scopeLogs:
      - logRecords:
        - severityNumber: 9
          body: {stringValue: b 9}
        - severityNumber: 17
          body: {stringValue: b 17}
    - resource:
        attributes:
        - key: team
          value: {stringValue: c}
        - key: env
          value: {stringValue: prod}
      scopeLogs:
      - logRecords:
        - severityNumber: 9
          body: {stringValue: c 9}
        - severityNumber: 17
          body: {stringValue: c 17}
