send:
- otlp: 4318
  body:
    resourceMetrics:
    - scopeMetrics:
      - metrics:
        - name: calls
          sum:
            aggregationTemporality: 1
            dataPoints:
            - startTimeUnixNano: 1700000000000000000
              timeUnixNano: 1700000001000000000
              asInt: 2
              attributes:
              - key: a
                value: {stringValue: '1'}
              - key: b
                value: {stringValue: '2'}
            - {startTimeUnixNano: 1700000000000000000, timeUnixNano: 1700000001000000000, asDouble: 0.5}
- otlp: 4318
  body:
    resourceMetrics:
    - scopeMetrics:
      - metrics:
        - name: calls
          sum:
            aggregationTemporality: 1
            dataPoints:
            - startTimeUnixNano: 1700000001000000000
              timeUnixNano: 1700000002000000000
              asInt: 3
              attributes:
              - key: b
                value: {stringValue: '2'}
              - key: a
                value: {stringValue: '1'}
            - {startTimeUnixNano: 1700000002000000000, timeUnixNano: 1700000003000000000, asDouble: 1}
            - {startTimeUnixNano: 1700000001000000000, timeUnixNano: 1700000002000000000, asDouble: 9}
        - name: size
          histogram:
            aggregationTemporality: 1
            dataPoints:
            - startTimeUnixNano: 1700000000000000000
              timeUnixNano: 1700000001000000000
              count: 3
              sum: 4
              min: 1
              explicitBounds: [1]
              bucketCounts: [1, 2]
            - startTimeUnixNano: 1700000001000000000
              timeUnixNano: 1700000002000000000
              count: 3
              sum: 4
              min: 2
              explicitBounds: [1]
              bucketCounts: [1, 2]
            - startTimeUnixNano: 1700000002000000000
              timeUnixNano: 1700000003000000000
              count: 3
              sum: 4
              min: 3
              explicitBounds: [5]
              bucketCounts: [1, 2]
        - name: latency
          exponentialHistogram:
            aggregationTemporality: 1
            dataPoints:
            - startTimeUnixNano: 1700000000000000000
              timeUnixNano: 1700000001000000000
              count: 7
              sum: 3
              scale: 2
              zeroCount: 1
              positive:
                offset: -3
                bucketCounts: [1, 2, 3]
            - startTimeUnixNano: 1700000001000000000
              timeUnixNano: 1700000002000000000
              count: 2
              scale: 1
              positive:
                offset: 1
                bucketCounts: [1, 1]
            - startTimeUnixNano: 1700000002000000000
              timeUnixNano: 1700000003000000000
              count: 1
              scale: 1
              positive:
                offset: 200
                bucketCounts: [1]
