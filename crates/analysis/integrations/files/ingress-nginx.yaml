title: ingress-nginx
description: The metrics of the ingress-nginx controller.
meanings:
  requests:
    # Prometheus renames the controller's labels if the target has the same ones.
    - count: nginx_ingress_controller_requests{ingress!=""}
      source: proxy
      duration: {histogram: nginx_ingress_controller_request_duration_seconds}
      service: [exported_service, service, ingress]
      namespace: [exported_namespace, namespace]
      operation: [path]
