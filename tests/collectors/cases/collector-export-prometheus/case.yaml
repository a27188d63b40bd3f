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
                - name: clicks
                  sum:
                    aggregationTemporality: 1
                    isMonotonic: true
                    dataPoints: [{startTimeUnixNano: 1, timeUnixNano: 2, asInt: 4}, {startTimeUnixNano: 2, timeUnixNano: 3, asInt: 5}]
                - name: size
                  histogram:
                    aggregationTemporality: 1
                    dataPoints:
                      - {startTimeUnixNano: 1, timeUnixNano: 2, count: 1, sum: 1, explicitBounds: [1], bucketCounts: [1, 0]}
                      - {startTimeUnixNano: 2, timeUnixNano: 3, count: 2, sum: 4, explicitBounds: [1], bucketCounts: [1, 1]}
                - {name: spread, exponentialHistogram: {aggregationTemporality: 2, dataPoints: [{timeUnixNano: 2, count: 1, sum: 2, positive: {bucketCounts: [1]}}]}}
scrape: ["http://127.0.0.1:8889/metrics", "http://127.0.0.1:8890/metrics"]
