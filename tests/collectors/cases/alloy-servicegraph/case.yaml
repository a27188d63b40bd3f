send:
- otlp: 4318
  body:
    resourceSpans:
    - resource:
        attributes:
        - key: service.name
          value: {stringValue: shop}
      scopeSpans:
      - spans:
        - traceId: abababababababababababababababab
          spanId: a1a1a1a1a1a1a1a1
          name: pay
          kind: 3
          startTimeUnixNano: '1730628000000000000'
          endTimeUnixNano: '1730628000250000000'
          attributes:
          - key: http.method
            value: {stringValue: GET}
    - resource:
        attributes:
        - key: service.name
          value: {stringValue: bank}
      scopeSpans:
      - spans:
        - traceId: abababababababababababababababab
          spanId: a2a2a2a2a2a2a2a2
          name: pay
          kind: 2
          startTimeUnixNano: '1730628000000000000'
          endTimeUnixNano: '1730628000250000000'
          attributes:
          - key: http.method
            value: {stringValue: GET}
          parentSpanId: a1a1a1a1a1a1a1a1
