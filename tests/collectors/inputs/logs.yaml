resourceLogs:
  - resource:
      attributes: {service.name: shop, service.instance.id: shop-1, deployment.environment: test, k8s.pod.ip: 127.0.0.1}
    scopeLogs:
      - scope: {name: orders, version: "1.2"}
        logRecords:
          - timeUnixNano: 1730628000000000001
            severityNumber: 9
            severityText: INFO
            body: {stringValue: order placed}
            attributes: {user.email: ann@example.com, http.status_code: 200}
            traceId: 5b8efff798038103d269b633813fc60c
            spanId: eee19b7ec3c1b174
          - timeUnixNano: 1730628001000000000
            severityNumber: 17
            severityText: ERROR
            body: {stringValue: '{"level":"error","msg":"card 4111111111111111 declined"}'}
            attributes: {password: hunter2, retry: true}
