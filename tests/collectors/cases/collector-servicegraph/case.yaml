wait: 10
send:
  - otlp: 4318
    body:
      resourceSpans:
        - resource: {attributes: [{key: service.name, value: {stringValue: web}}]}
          scopeSpans:
            - spans:
                - {traceId: "abababababababababababababababab", spanId: "1111111111111111", parentSpanId: "", name: call, kind: 2, startTimeUnixNano: "1000000000", endTimeUnixNano: "1150000000"}
                - {traceId: "abababababababababababababababab", spanId: "2222222222222222", parentSpanId: "1111111111111111", name: call, kind: 3, startTimeUnixNano: "1000000000", endTimeUnixNano: "1250000000", attributes: [{key: http.method, value: {stringValue: GET}}]}
                - {traceId: "abababababababababababababababab", spanId: "3333333333333333", parentSpanId: "1111111111111111", name: call, kind: 4, startTimeUnixNano: "1000000000", endTimeUnixNano: "1350000000"}
                - {traceId: "abababababababababababababababab", spanId: "4444444444444444", parentSpanId: "1111111111111111", name: call, kind: 3, startTimeUnixNano: "1000000000", endTimeUnixNano: "1450000000", attributes: [{key: peer.service, value: {stringValue: bank}}]}
        - resource: {attributes: [{key: service.name, value: {stringValue: cart}}]}
          scopeSpans:
            - spans:
                - {traceId: "abababababababababababababababab", spanId: "5555555555555555", parentSpanId: "2222222222222222", name: call, kind: 2, startTimeUnixNano: "1000000000", endTimeUnixNano: "1550000000", status: {code: 2}}
                - {traceId: "abababababababababababababababab", spanId: "6666666666666666", parentSpanId: "3333333333333333", name: call, kind: 5, startTimeUnixNano: "1000000000", endTimeUnixNano: "1650000000"}
                - {traceId: "abababababababababababababababab", spanId: "7777777777777777", parentSpanId: "5555555555555555", name: call, kind: 3, startTimeUnixNano: "1000000000", endTimeUnixNano: "1750000000", attributes: [{key: db.name, value: {stringValue: orders}}]}
