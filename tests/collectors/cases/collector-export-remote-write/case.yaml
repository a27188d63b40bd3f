send:
  - otlp: 4318
    body:
      resourceMetrics:
        - resource:
            attributes: {service.name: shop, service.namespace: eu, service.instance.id: a, zone: resource, b..c: d}
          scopeMetrics:
            - scope: {name: lib, attributes: {kind: x}}
              metrics:
                - {name: "2xx:share", unit: "1", gauge: {dataPoints: [{timeUnixNano: now+2, asDouble: 0.5, attributes: {zone: point, _a: 1, 9b: true, c..d: 'x"y', e: ""}}]}}
                - {name: sent.total.size, unit: By/s, sum: {aggregationTemporality: 2, isMonotonic: true, dataPoints: [{timeUnixNano: now+2, asInt: 12345678}]}}
                - {name: wait, unit: ms, histogram: {aggregationTemporality: 2, dataPoints: [{timeUnixNano: now+2, count: 3, sum: 2, explicitBounds: [0.00001, 2500000], bucketCounts: [1, 1, 1]}]}}
                - {name: pause, summary: {dataPoints: [{timeUnixNano: now+2, count: 2, sum: 3, quantileValues: [{quantile: 0.5, value: 1}]}]}}
        - resource:
            attributes: {service.name: bare}
          scopeMetrics:
            - metrics:
                - {name: open, unit: "{file}", sum: {aggregationTemporality: 2, dataPoints: [{timeUnixNano: now+2, asInt: 4}]}}
