title: Flask
description: Flask applications with prometheus-flask-exporter.
meanings:
  requests:
    - count: flask_http_request_duration_seconds_count
      priority: 1
      duration: {histogram: flask_http_request_duration_seconds}
      operation: [url_rule, path]
    - count: flask_http_request_total
