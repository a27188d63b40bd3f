send:
  - post: http://127.0.0.1:9411/api/v2/spans
    body:
      - traceId: 5b8efff798038103d269b633813fc60c
        id: eee19b7ec3c1b174
        name: get /orders
        kind: SERVER
        timestamp: 1730628000000000
        duration: 2000
        localEndpoint: {serviceName: shop, ipv4: 192.0.2.1, port: 80}
        tags: {http.method: GET, error: "true"}
        annotations: [{timestamp: 1730628000001000, value: sent}]
  # A batch of one span in the binary protocol of Thrift.
  - post: http://127.0.0.1:14268/api/traces
    headers: {Content-Type: application/x-thrift}
    body: !!binary |
      DAABCwABAAAABHNob3AADwACDAAAAAEKAAEAAAAAAAAAAQoAAgAAAAAAAAACCgADAAAAAAAAAAMK
      AAQAAAAAAAAAAAsABQAAAAZjaGFyZ2UIAAcAAAABCgAIAAYl/zstqAAKAAkAAAAAAAAH0A8ACgwA
      AAABCwABAAAACXNwYW4ua2luZAgAAgAAAAALAAMAAAAGY2xpZW50AAAA
