resourceSpans:
  - resource:
      attributes: {service.name: shop, service.instance.id: shop-1, deployment.environment: test, k8s.pod.ip: 127.0.0.1}
    scopeSpans:
      - scope: {name: orders, version: "1.2"}
        spans:
          - name: POST /orders
            kind: 2
            traceId: 5b8efff798038103d269b633813fc60c
            spanId: eee19b7ec3c1b174
            startTimeUnixNano: 1730628000000000000
            endTimeUnixNano: 1730628002000000000
            attributes: {http.method: POST, http.route: /orders, http.status_code: 500, user.email: ann@example.com}
            status: {code: 2, message: declined}
            events: [{name: exception, timeUnixNano: 1730628001000000000, attributes: {exception.type: Declined}}]
          - name: SELECT orders
            kind: 3
            traceId: 5b8efff798038103d269b633813fc60c
            spanId: aaa19b7ec3c1b175
            parentSpanId: eee19b7ec3c1b174
            startTimeUnixNano: 1730628000100000000
            endTimeUnixNano: 1730628000350000000
            attributes: {db.system: postgresql, password: hunter2}
          - name: GET /health
            kind: 2
            traceId: 0af7651916cd43dd84f8eb211c80319c
            spanId: b7ad6b7169203331
            startTimeUnixNano: 1730628003000000000
            endTimeUnixNano: 1730628003003000000
            attributes: {http.method: GET, http.route: /health, http.status_code: 200}
