resourceMetrics:
  - resource:
      attributes: {service.name: shop, service.instance.id: shop-1, deployment.environment: test, k8s.pod.ip: 127.0.0.1}
    scopeMetrics:
      - scope: {name: orders, version: "1.2"}
        metrics:
          - name: shop.orders
            description: Orders that were placed.
            sum:
              aggregationTemporality: 2
              isMonotonic: true
              dataPoints: [{startTimeUnixNano: now-60, timeUnixNano: now+2, asInt: 3, attributes: {shop.country: de}}]
          - name: shop.cache.size
            unit: By
            gauge:
              dataPoints: [{timeUnixNano: now+2, asDouble: 1.5}]
          - name: http.server.request.duration
            unit: s
            histogram:
              aggregationTemporality: 2
              dataPoints:
                - {startTimeUnixNano: now-60, timeUnixNano: now+2, count: 3, sum: 2.5, explicitBounds: [1], bucketCounts: [2, 1]}
